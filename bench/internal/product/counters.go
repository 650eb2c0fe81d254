package product

import (
	"context"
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

// BytesAt returns the payload so far, in both directions, of the open TCP connections that these addresses have accepted.
func BytesAt(ctx context.Context, addrs []string) (float64, error) {
	out, err := exec.CommandContext(ctx, "ss", "-Htin", "state", "established", "src "+strings.Join(addrs, " or src ")).Output()
	if err != nil {
		return 0, fmt.Errorf("ss, from the package iproute2: %w", err)
	}
	return sumOf(socketBytes, out)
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
