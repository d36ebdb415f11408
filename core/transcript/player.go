package transcript

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
)

// Player answers questions from a transcript. It is a connection to a system
// as the transcript shows it: it reads every text before it answers, as a
// connection to a real one does before it sends.
type Player struct {
	exact   map[place][]answer  // by their text
	general map[place][]answer  // those that name only verb and object, by these
	listed  map[string][]answer // LISTCAT of data sets by their names, by queue manager

	mu    sync.Mutex
	asked map[place]int // how often each question was asked
}

// place is where a question's answers are found. The text is folded.
type place struct {
	language mq.Language
	manager  string
	text     string
}

type answer struct {
	block *block
	at    time.Time
}

// Player gives a fresh player, which begins with the first answer to every
// question.
func (t *Transcript) Player() *Player {
	p := &Player{exact: map[place][]answer{}, general: map[place][]answer{}, listed: map[string][]answer{}, asked: map[place]int{}}
	seen := clocks{}
	for _, e := range t.entries {
		switch e := e.(type) {
		case *clock:
			seen[e.manager] = e.at
		case *block:
			found := answer{block: e, at: seen.of(e.manager)}
			p.exact[e.place()] = append(p.exact[e.place()], found)
			if at, ok := e.generalPlace(); ok && classify.OnlyVerbObject(e.language, e.text) {
				p.general[at] = append(p.general[at], found)
			}
			if e.listsEntries() && !e.failed {
				p.listed[e.manager] = append(p.listed[e.manager], found)
			}
		}
	}
	return p
}

func (b *block) place() place {
	return place{language: b.language, manager: b.manager, text: classify.Spelling(b.language, b.text)}
}

// generalPlace is where a block stands that answers every form of the
// question; false in languages whose questions have but one form.
func (b *block) generalPlace() (place, bool) {
	form := classify.VerbObject(b.language, b.text)
	return place{language: b.language, manager: b.manager, text: classify.Fold(form)}, form != ""
}

// Ask answers a question from the block with the same text, case and white
// space folded; else from the one that names only its verb and object; else
// from the one that names no question. Asked again, the same question gets
// the next such block, and the last one from then on. A LISTCAT of entries that has
// none of these is answered by all blocks that list entries, and a question for parts
// of HISTORY by all of it.
//
// Answer.At is the time of the last CLOCK line before the block that names
// its queue manager, else of the last that names none, else zero.
//
// A text that is not a display is an [mq.Refused]; an ERROR block is an
// [mq.Failed] with what came back; a question without a block is an
// [mq.NotAnswered], but an empty answer in a language of the host.
// The queue manager's name is compared as it is written: in MQ case matters.
func (p *Player) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	if err := ctx.Err(); err != nil {
		return mq.Answer{}, fmt.Errorf("asking %s: %w", q, err)
	}
	if err := refuse(q); err != nil {
		return mq.Answer{}, err
	}
	found, ok := p.next(whole(q))
	switch {
	case !ok && q.Language.OfHost():
		return mq.Answer{}, nil
	case !ok:
		return mq.Answer{}, &mq.NotAnswered{Question: q}
	case found.block.failed:
		return mq.Answer{}, &mq.Failed{Question: q, Body: found.block.body}
	}
	return mq.Answer{Body: found.block.body, At: found.at}, nil
}

// refuse turns away what is not a display, and what nobody can read.
func refuse(q mq.Question) error {
	class, _, err := classify.Classify(q.Language, q.Text)
	switch {
	case err != nil:
		return &mq.Refused{Question: q, Why: err.Error()}
	case class != classify.Display:
		return &mq.Refused{Question: q, Why: "class " + class.String()}
	}
	return nil
}

// next finds the answer that is due. Each question counts for itself, so two
// forms of one question that share a general block both begin with its first
// answer.
func (p *Player) next(q mq.Question) (answer, bool) {
	asked := block{language: q.Language, manager: q.QueueManager, text: q.Text}
	own := asked.place()
	answers := p.exact[own]
	if at, ok := asked.generalPlace(); ok && len(answers) == 0 {
		answers = p.general[at]
	}
	if len(answers) == 0 {
		answers = p.exact[place{language: q.Language, manager: q.QueueManager}]
	}
	if listed := p.listed[q.QueueManager]; len(answers) == 0 && len(listed) > 0 && asked.listsEntries() {
		return together(listed), true
	}
	if len(answers) == 0 {
		return answer{}, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	turn := min(p.asked[own], len(answers)-1)
	p.asked[own]++
	return answers[turn], true
}

// byEntries is a LISTCAT that names its data sets.
var byEntries = regexp.MustCompile(`(?i)^\s*LISTC(AT)?\s+ENT(RIES|RY)?\s*\(`)

// listsEntries tells a LISTCAT of data sets by their names. Which of them stand in one
// command, and in what order, is chance; and a listing says of each name whether the
// catalog has it, so that one which is in none is not taken for missing.
func (b *block) listsEntries() bool {
	return b.language == mq.IDCAMS && byEntries.MatchString(b.text)
}

// together gives answers as one, which is as old as the first.
func together(answers []answer) answer {
	bodies := make([][]byte, len(answers))
	for i, a := range answers {
		bodies[i] = a.block.body
	}
	return answer{block: &block{body: bytes.Join(bodies, []byte("\n"))}, at: answers[0].at}
}
