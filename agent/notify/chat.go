package notify

import (
	"encoding/json"
	"strings"

	"github.com/mqhk/mqhk/policies"
)

// chatService is the format of a chat service's incoming webhooks.
type chatService struct {
	// encode returns a body that shows text as it is. The text has passed escapeMarkup.
	encode func(text string) ([]byte, error)
	// maxSize is in bytes of the whole body, so it also holds for a limit on the characters of the text.
	maxSize int
}

var chatServices = map[policies.Format]chatService{
	// Slack truncates after 40,000 characters (its reference for chat.postMessage).
	policies.FormatSlack: {encodeSlack, 40_000},
	// Mattermost splits a longer post, even within a block of code (PostMessageMaxRunesV2 in its source).
	policies.FormatMattermost: {encodeCodeBlock, 16_383},
	// Teams allows 28 KB ("Create an Incoming Webhook"), but has been seen to count them in UTF-16.
	policies.FormatTeams: {encodeTeams, 14_000},
	// Google Chat allows 32,000 bytes for text and cards, but has answered 400 to a longer text than this.
	policies.FormatGoogleChat: {encodeCodeBlock, 4096},
}

// encodeBody returns the body of a webhook's request. For a chat service, it leaves out paragraphs
// from the end until the body fits. Critical events come first, and no command is cut in two.
func encodeBody(format policies.Format, m Message) ([]byte, error) {
	service, isChat := chatServices[format]
	if !isChat {
		return json.Marshal(m)
	}
	texts := []string{m.Text}
	for n := len(m.paragraphs) - 1; n >= 0; n-- {
		texts = append(texts, m.withOverview(m.paragraphs[:n], "The full message is too long for this chat.").Text)
	}
	for _, text := range texts {
		// The excerpts are escaped already, but the names of targets, tasks and the host are not.
		body, err := service.encode(escapeMarkup(text))
		if err != nil || len(body) <= service.maxSize {
			return body, err
		}
	}
	return service.encode(excerpt(m.Title) + "\n")
}

// slackEscaper replaces the three characters that Slack's "Formatting text" says to escape.
var slackEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// slackMessage turns off formatting, and the previews of addresses in the text.
type slackMessage struct {
	Text        string `json:"text"`
	Mrkdwn      bool   `json:"mrkdwn"`
	UnfurlLinks bool   `json:"unfurl_links"`
	UnfurlMedia bool   `json:"unfurl_media"`
}

func encodeSlack(text string) ([]byte, error) {
	return json.Marshal(slackMessage{Text: slackEscaper.Replace(text)})
}

// textMessage has no other field, because Mattermost reserves "type" and Google Chat refuses
// those that it does not know.
type textMessage struct {
	Text string `json:"text"`
}

// encodeCodeBlock is for services that always format their text, except in a block of code.
func encodeCodeBlock(text string) ([]byte, error) {
	return json.Marshal(textMessage{"```\n" + text + "```"})
}

// teamsMessage is what the trigger "When a Teams webhook request is received" expects.
type teamsMessage struct {
	Type        string            `json:"type"`
	Attachments []teamsAttachment `json:"attachments"`
}

type teamsAttachment struct {
	ContentType string       `json:"contentType"`
	Content     adaptiveCard `json:"content"`
}

type adaptiveCard struct {
	Schema  string          `json:"$schema"`
	Type    string          `json:"type"`
	Version string          `json:"version"`
	Body    []richTextBlock `json:"body"`
	Teams   teamsLayout     `json:"msteams"`
}

type teamsLayout struct {
	Width string `json:"width"`
}

// richTextBlock is one line. Unlike a TextBlock, it is not read as Markdown.
type richTextBlock struct {
	Type    string    `json:"type"`
	Spacing string    `json:"spacing,omitempty"`
	Inlines []textRun `json:"inlines"`
}

type textRun struct {
	Type   string `json:"type"`
	Text   string `json:"text"`
	Weight string `json:"weight,omitempty"`
}

func encodeTeams(text string) ([]byte, error) {
	card := adaptiveCard{Schema: "http://adaptivecards.io/schemas/adaptive-card.json", Type: "AdaptiveCard", Version: "1.2", Teams: teamsLayout{"Full"}}
	text = strings.ReplaceAll(text, "{{", `\x7b\x7b`) // a card would replace {{DATE(...)}} with a date
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		spacing := ""
		for line := range strings.SplitSeq(paragraph, "\n") {
			card.Body = append(card.Body, richTextBlock{Type: "RichTextBlock", Spacing: spacing, Inlines: []textRun{{Type: "TextRun", Text: line}}})
			spacing = "none"
		}
	}
	card.Body[0].Inlines[0].Weight = "bolder"
	return json.Marshal(teamsMessage{Type: "message", Attachments: []teamsAttachment{{"application/vnd.microsoft.card.adaptive", card}}})
}
