# Each target says what it does; "make" alone prints this list.
SHELL := /bin/bash
GOTESTFLAGS ?=
FUZZTIME ?= 10s
BENCHFLAGS ?=
PROVEFLAGS ?=
PLATFORMS ?=
PREFIX ?= /usr/local

.DEFAULT_GOAL := help
.PHONY: help dev build test race vet fmt lint fuzz check accident rigs prove bench gen dist install clean

help: ## this list
	@awk -F ':.*## ' '/^[a-z]+:.*## / { printf "  make %-8s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## bin/holdfast, static
	CGO_ENABLED=0 go build -trimpath -o bin/holdfast ./cmd/holdfast

dev: build ## build and start three durable brokers, with nothing to configure; ARGS="--brokers 1" adds flags
	@exec bin/holdfast dev $(ARGS)

# The models allocate much: fewer collections save a sixth of the time. Vet has a target of
# its own, and without symbols for debuggers it links sooner. The limit of go test, ten
# minutes for a package, is too short for a machine that others keep busy.
test: ## the whole suite in one process each: unit, model, scenario, crash at every write, fuzz seeds (under 3 minutes)
	GOGC=1600 GOMEMLIMIT=2GiB go test -p 3 -timeout 1h -vet=off -ldflags='-s -w' $(GOTESTFLAGS) ./...

# Packages of one goroutine: tools/lint sees to it that the pure ones start none, and a world of sim has one.
PURE := auth|bin|config|controller|founding|group|isr|kafka|lint|logfile|meta|producer|record|sim|wire

race: ## the same under the race detector, where there is more than one goroutine
	GOTESTFLAGS='$(GOTESTFLAGS)' ./.ci/race $$(go list ./... | grep -vE '/($(PURE))(/|$$)')

vet: ## go vet, with the rigs and the planted faults too
	go vet ./...
	go vet -tags rig ./tests/...
	go vet -tags faults ./...
	cd tests/performance/bench/kbench && go vet .

fmt: ## gofmt everything
	gofmt -w $$(git ls-files '*.go')

lint: ## the house rules (layers, purity, budgets, links), and golangci-lint on new code
	go test -count 1 ./tools/lint/...
	.ci/lint

gen: ## regenerate generated code
	go run ./internal/protocol/wire/gen

fuzz: ## every fuzz target for FUZZTIME (default 10s)
	@set -e; for pkg in $$(go list ./...); do \
	  for target in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
	    echo "== $$pkg $$target"; go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) $$pkg; \
	  done; done

check: ## what CI runs: .ci/run
	./.ci/run

accident: ## the classic accident with three real brokers: it happens where it is allowed, and does not by default (under 60 s)
	@go test -count 1 -tags rig -v -run '^TestAccident$$' ./tests/faults/accident

rigs: ## small counts of every rig: one broker and three, killed, paused, cut off, without power; clients, bad input, quick start
	go run ./tests/prove -ci $(PROVEFLAGS)

prove: ## full counts of every rig, about two hours; writes docs/reference/proof.md, docs/reference/clients.md and bin/proof/report.md (needs root, kcat, Java and Maven)
	go run ./tests/prove $(PROVEFLAGS)

bench: ## against Apache Kafka and the limit brokers; writes docs/reference/performance.md (two hours on a quiet machine)
	go run ./tests/performance/bench $(BENCHFLAGS)

dist: ## a release in dist/, the same bytes each time: archives, .deb, .rpm, container image, components, checksums; PLATFORMS=linux/amd64 makes less
	cd tools/dist && GOFLAGS=-buildvcs=false go run -trimpath . -out ../../dist -platforms "$(PLATFORMS)"

install: build ## bin/holdfast to PREFIX/bin (/usr/local/bin)
	mkdir -p "$(DESTDIR)$(PREFIX)/bin"
	install -m 755 bin/holdfast "$(DESTDIR)$(PREFIX)/bin/holdfast"

clean: ## remove what build and dist made
	rm -rf bin dist
