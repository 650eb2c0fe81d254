package product

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
)

var (
	socketBytes = regexp.MustCompile(`bytes_(?:acked|received):(\d+)`)
	mallocs     = regexp.MustCompile(`(?m)^go_memstats_mallocs_total (\S+)`)
)

// Traffic has the payload of TCP connections so far, in both directions, by their addresses.
type Traffic map[string]float64

// TrafficAt returns the traffic of the open connections that these addresses have accepted.
func TrafficAt(ctx context.Context, addrs []string) (Traffic, error) {
	out, err := exec.CommandContext(ctx, "ss", "-HOtin", "state", "established", "src "+strings.Join(addrs, " or src ")).Output()
	if err != nil {
		return nil, fmt.Errorf("ss, from the package iproute2: %w", err)
	}
	all := make(Traffic)
	for line := range bytes.Lines(out) {
		if columns := bytes.Fields(line); len(columns) > 3 && socketBytes.Match(line) {
			if all[string(columns[2])+" "+string(columns[3])], err = sumOf(socketBytes, line); err != nil {
				return nil, err
			}
		}
	}
	if len(all) == 0 {
		return nil, errors.New("ss shows no connection between the nodes")
	}
	return all, nil
}

// Since returns the bytes since an earlier reading. A connection that has closed meanwhile does not count.
func (t Traffic) Since(before Traffic) (sum float64) {
	for connection, total := range t {
		sum += total - before[connection]
	}
	return sum
}

// Allocations returns how many objects the processes of cmd/peercache have allocated.
func (s *Server) Allocations(ctx context.Context) (float64, error) {
	var pages []byte
	for _, addr := range s.HTTP {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/metrics", nil)
		if err != nil {
			return 0, err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return 0, err
		}
		page, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if err != nil {
			return 0, err
		}
		pages = append(pages, page...)
	}
	return sumOf(mallocs, pages)
}

func sumOf(counter *regexp.Regexp, text []byte) (sum float64, _ error) {
	matches := counter.FindAllSubmatch(text, -1)
	if len(matches) == 0 {
		return 0, fmt.Errorf("no counter matches %s", counter)
	}
	for _, match := range matches {
		v, err := strconv.ParseFloat(string(match[1]), 64)
		if err != nil {
			return 0, err
		}
		sum += v
	}
	return sum, nil
}
