package session

import (
	"encoding/json"
	"fmt"
)

// maxChannels is how many channels a user may have. More do not fit into a value of 1 MiB, unless
// they lack fields. Decoding takes about 1 kB for each, however short its JSON is.
const maxChannels = 1 << 15

// channels counts a list before it decodes it.
type channels []ChannelPermissions

func (l *channels) UnmarshalJSON(b []byte) error {
	if len(b) > 2*maxChannels { // a shorter list cannot have too many
		var count []struct{} // takes no memory
		if err := json.Unmarshal(b, &count); err != nil {
			return err
		}
		if len(count) > maxChannels {
			return fmt.Errorf("%w: %d channels are over the limit of %d", ErrInvalid, len(count), maxChannels)
		}
	}
	return json.Unmarshal(b, (*[]ChannelPermissions)(l))
}
