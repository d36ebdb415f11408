package recoverypoint

import "strconv"

// Attributes are the attributes of a report object. They omit what is unknown.
type Attributes map[string]string

// Add sets an attribute unless value is empty.
func (a Attributes) Add(name, value string) {
	if value != "" {
		a[name] = value
	}
}

// AddNumber sets an attribute to a plain integer, which programs can read, if it is known.
func (a Attributes) AddNumber(name string, value int64, known bool) {
	if known {
		a[name] = strconv.FormatInt(value, 10)
	}
}
