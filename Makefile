# Each target says what it does. "make" alone lists those with "##".
SHELL := /bin/bash
GOTESTFLAGS ?=
FUZZTIME ?= 10s
BENCHFLAGS ?=
PROVEFLAGS ?=
PLATFORMS ?=
PREFIX ?= /usr/local
BASE ?= HEAD

AS_RELEASED := $(shell tools/goflags)
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out $(AS_RELEASED),$(shell go env GOFLAGS)) $(AS_RELEASED)

# The compiler and the models allocate much: fewer collections save a sixth of the time.
ROOMY := GOGC=400 GOMEMLIMIT=2GiB
# No test needs these flags. They save time: some packages mostly wait, "make lint" vets, and no debugger reads the symbols.
TEST := GOGC=1600 GOMEMLIMIT=2GiB go test -p $(shell echo $$(($$(getconf _NPROCESSORS_ONLN) + 1))) -timeout 1h -vet=off -ldflags='-s -w'
# The packages of "make test". Most test programs of the others link a whole broker or a cloud's SDK, which makes the first run long.
CORE_FOLDERS := storage cluster replication coordinator serving security protocol platform config
NOT_CORE := holdfast/internal/storage/objects% holdfast/internal/cluster/peer holdfast/internal/cluster/reassignment%
CORE = ./tests/brokers ./internal/copying/mirrorsvc $(filter-out $(NOT_CORE),$(shell go list -e $(CORE_FOLDERS:%=./internal/%/...)))

# Packages of one goroutine: tools/lint sees to it that the pure ones start none.
PURE = $(shell sed -n 's|^pure |holdfast/internal/|p' tools/lint/layers.txt)
CONCURRENT = $(filter-out $(PURE) %/gen,$(shell go list ./internal/...))
WRITE_PATH := $(addprefix ./internal/,serving/server serving/api replication/partition replication/fetcher \
  storage/log storage/datadir storage/journal)
# Tests that show the race detector nothing new: mutants, and one goroutine with many seeds or wrong bits.
SWEEPS := Mutant|^Test(Rot_OneWrongBit|Read_RotLeads|Read_FindsRot)
# The tests that only a build with planted faults has.
FAULTY_TESTS = $(shell grep -rl --include='*_test.go' '^//go:build faults' ./internal ./tests)

# The tests whose golden files "make gen" renews. Those with samples of stored formats are not among them.
GOLDEN_PACKAGES = $(sort $(dir $(shell grep -rlE --include='*_test.go' 'goldentest\.(Text|Lines)' ./internal ./tests ./tools | \
  xargs grep -L '^//go:build rig')))
GOLDEN_TESTS := ^Test(Golden|Scenarios|Codec_Encodings|JSONKeys)

# Releases are built and proved with one version of Go, which the go command fetches. The other targets use the installed one.
RELEASE_GO ?= go$(shell cat .github/go-version)
dist prove prove-suites prove-oldest: export GOTOOLCHAIN = $(RELEASE_GO)
rigs: export RELEASE_GO := local

.DEFAULT_GOAL := help
.PHONY: help dev build test test-all changed race race-libraries race-full planted modules modules-quick vet fmt rules manual lint fuzz check accident rigs prove prove-suites prove-oldest prove-check bench gen screenshots dist install clean

help:
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-10s %s\n", $$1, $$2 }' Makefile
	@echo 'The Makefile describes the other targets: rigs, proofs, fuzzing and benchmarks.'

build: ## bin/holdfast, static; for a debugger use go build
	@GOGC=off GOMEMLIMIT=1500MiB tools/build -ldflags=-w -o bin/holdfast ./cmd/holdfast

dev: build ## build and start three durable brokers, with nothing to configure; ARGS="--brokers 1" adds flags
	@exec bin/holdfast dev $(ARGS)

test: ## go test -short of the broker's core, with a few tests of whole brokers
	@$(TEST) -short $(GOTESTFLAGS) $(CORE)

test-all: ## go test ./...
	@$(TEST) $(GOTESTFLAGS) ./...

changed: ## the tests that the uncommitted changes touch; BASE=main: all changes since the branch left main
	@packages=$$(go run ./tools/changed "$(BASE)") && { [ -z "$$packages" ] || $(TEST) $(GOTESTFLAGS) $$packages; }

race: # under the race detector: busy whole brokers, and the packages on the path of a write without their sweeps
	@$(ROOMY) HOLDFAST_RACE_SUBSET=1 GOTESTFLAGS='-skip $(SWEEPS) $(GOTESTFLAGS)' .ci/race ./tests/brokers/... $(WRITE_PATH)

# What .ci/race would compile first, one large package after the other.
race-libraries:
	$(ROOMY) CGO_ENABLED=1 go build -race github.com/twmb/franz-go/pkg/kadm

race-full: # under the race detector: every package with more than one goroutine, and every test of whole brokers
	@$(ROOMY) HOLDFAST_RACE_SUBSET=1 GOTESTFLAGS='$(GOTESTFLAGS)' .ci/race $(CONCURRENT) ./tests/harness/...
	@$(ROOMY) GOTESTFLAGS='$(GOTESTFLAGS)' .ci/race ./tests/brokers/...

planted: # the tests that plant a fault to see that other tests notice it
	$(TEST) $(GOTESTFLAGS) -tags faults -run "^($$(sed -n 's/^func \(Test[^(]*\).*/\1/p' $(FAULTY_TESTS) | paste -sd '|'))\$$" \
	  $(sort $(dir $(FAULTY_TESTS)))

modules: modules-quick # the modules of their own: the load generator, the maker of releases, the chart and the Compose file
	cd tools/dist && go vet .
	cd tests/release/deploy && go vet . && go test $(GOTESTFLAGS) .

# What CI runs of them. Helm takes minutes to compile, so there it only looks whether the module has all that it imports.
modules-quick:
	cd tests/performance/bench/kbench && $(TEST) $(GOTESTFLAGS) .
	cd tools/dist && $(TEST) $(GOTESTFLAGS) .
	cd tests/release/deploy && go list -test -deps . >/dev/null

vet: # go vet, with the rigs; make lint also vets the files of other build tags
	$(ROOMY) go vet -tags rig ./...

fmt: ## gofmt everything
	gofmt -w $$(git ls-files '*.go')

rules: # the house rules: layers, purity, budgets, links
	$(TEST) -count 1 ./tools/lint/...

manual: # the checks of the manual: its commands parse, its examples are the tested ones, and its generated pages are current
	$(TEST) $(GOTESTFLAGS) ./tests/manual/... ./tests/release/quickstart ./tests/prove ./tools/reference

lint: rules manual ## the house rules, the checks of the manual, those of go vet on all code, and golangci-lint on new code
	GOGC=400 GOMEMLIMIT=4GiB .ci/lint

gen: ## renew the generated code, the reference pages, the list of packages and the golden files
	go run ./internal/protocol/wire/gen
	go run ./tests/prove -render
	go run ./tools/reference
	$(TEST) $(GOLDEN_PACKAGES) -run '$(GOLDEN_TESTS)' -update

screenshots: # the tour's pictures of the console and the lab (needs Chromium)
	go test -count 1 -vet=off -tags rig,screenshots -run '^TestScreenshot' ./tests/harness/browser

fuzz: # every fuzz target for FUZZTIME (default 10s)
	@set -e; for pkg in $$(go list ./...); do \
	  for target in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
	    echo "== $$pkg $$target"; go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) $$pkg; \
	  done; done

check: ## what CI runs; ".ci/run lint", test, race or rigs runs one stage
	./.ci/run

accident: # the classic accident with three real brokers: it happens where it is allowed, and does not by default (under 60 s)
	@go test -count 1 -vet=off -tags rig -v -run '^TestAccident$$' ./tests/faults/accident

rigs: build # what CI runs of the rigs: brokers killed and without power, the accident, worlds, an operator, a restore, kcat, Chromium, the .deb, the quick start
	HOLDFAST_RIG_BINARY="$(CURDIR)/bin/holdfast" go run ./tests/prove -ci $(PROVEFLAGS)

prove: # the promises of proof.md, in about an hour on a quiet machine; PROVEFLAGS=-rest: only the missing, failed and stale ones (needs root)
	go run ./tests/prove $(PROVEFLAGS)

prove-suites: # every suite at full size, for hours; writes clients.md (needs root, kcat, debootstrap, Podman, ip, Java, Maven, nginx, promtool, micromamba)
	go run ./tests/prove -suites $(PROVEFLAGS)

prove-oldest: # half an hour of new worlds, fuzzing and the suites that ran longest ago; PROVEFLAGS='-within 10m' (needs what prove-suites needs)
	go run ./tests/prove -oldest $(PROVEFLAGS)

prove-check: # whether the saved results allow a release: every promise has passed on this product code, and no suite has failed
	@go run ./tests/prove -check

bench: # against Apache Kafka and the limit brokers; writes docs/reference/performance.md (hours on a quiet machine; needs root)
	go run ./tests/performance/bench $(BENCHFLAGS)

dist: ## a reproducible release in dist/; PLATFORMS=linux/amd64 builds one platform
	cd tools/dist && $(ROOMY) GOFLAGS="-buildvcs=false $(AS_RELEASED)" go run . -out ../../dist -platforms "$(PLATFORMS)"

install: build ## bin/holdfast to PREFIX/bin (/usr/local/bin)
	mkdir -p "$(DESTDIR)$(PREFIX)/bin"
	install -m 755 bin/holdfast "$(DESTDIR)$(PREFIX)/bin/holdfast"

clean: # remove what build and dist made
	rm -rf bin dist
