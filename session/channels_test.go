package session

import (
	"errors"
	"strings"
	"testing"
)

func TestChannelsAreCountedFirst(t *testing.T) {
	doc := []byte(`{"user":{"channelPermissions":[{}` + strings.Repeat(",{}", maxChannels) + `]}}`)
	var err error
	allocations := testing.AllocsPerRun(1, func() { err = new(CachedSession).UnmarshalJSON(doc) })
	if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "over the limit of 32768") || allocations > 1000 {
		t.Errorf("error %v after %v allocations", err, allocations)
	}
}
