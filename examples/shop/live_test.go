package main

import (
	"bufio"
	"strings"
	"testing"
)

func TestOpenPageFollowsTheName(t *testing.T) {
	all, v := start(t), newVisitor(t)
	v.post(all[1], "/login", "login", "ada", "password", "lovelace")
	res, err := v.Get("http://" + all[0].server.Addr + "/live")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	lines := bufio.NewScanner(res.Body)
	shows := func(name string) bool {
		for lines.Scan() {
			if strings.Contains(lines.Text(), name) {
				return true
			}
		}
		return false
	}
	if !shows("Ada Lovelace") {
		t.Fatal("the page has not got the name")
	}
	v.post(all[2], "/profile", "name", "Countess", "town", "London")
	if !shows("Countess") {
		t.Fatal("the page has not got the change from another replica")
	}

	other := newVisitor(t)
	other.post(all[2], "/login", "login", "ada", "password", "lovelace")
	v.post(all[1], "/logout")
	other.post(all[2], "/profile", "name", "Private", "town", "London")
	if shows("Private") {
		t.Error("the page has got a change after its logout")
	}
}
