package redisfront

import (
	"encoding/json"
	"strings"
)

// JSONTags returns a function for Pattern.Tags. It takes the tags from a value that is a JSON
// object. The path names a field, with dots between nested fields, as in "user.id". That field may
// be a string, a number, or a list of these. A number is a tag as it is written. Anything else
// gives no tag.
func JSONTags(path string) func(key string, value []byte) []string {
	names := strings.Split(path, ".")
	return func(_ string, value []byte) (tags []string) {
		for _, name := range names {
			var fields map[string]json.RawMessage
			if json.Unmarshal(value, &fields) != nil {
				return nil
			}
			value = fields[name]
		}
		var items []json.RawMessage
		if json.Unmarshal(value, &items) != nil {
			items = []json.RawMessage{value}
		}
		for _, item := range items {
			var tag string
			if json.Unmarshal(item, &tag) != nil && json.Unmarshal(item, new(json.Number)) == nil {
				tag = string(item)
			}
			if tag != "" {
				tags = append(tags, tag)
			}
		}
		return tags
	}
}
