# Run `make help` for what there is.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# The program is static, and its version is what git says below.
export CGO_ENABLED := 0
export GOFLAGS := $(GOFLAGS) -buildvcs=false

VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
# KEY is the private key that signs releases. The program trusts its public key, KEY.pub.
KEY     := $(HOME)/.config/starling/release.key
LDFLAGS := -s -w -X main.version=$(VERSION) -X main.releaseKey=$(shell tail -n 1 '$(KEY).pub' 2>/dev/null)
# gRPC's trace pages use text/template. With that, the linker keeps every exported method, and the program is 8 MB larger.
TAGS    := grpcnotrace
PROGRAM := bin/peer
PREFIX  := /usr/local

.PHONY: help build install release demo test test-system apps vm-test lint portable bench sim scale lives fuzz soak generate reference clean

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "  make %-12s %s\n", $$1, $$2}' Makefile

# Go's tools are faster if they collect less garbage.
build lint portable: export GOGC := 400

build: ## Build bin/peer
	go build -trimpath -tags $(TAGS) -ldflags '$(LDFLAGS)' -o $(PROGRAM) ./cmd/peer

install: build ## Copy bin/peer to PREFIX=/usr/local; `peer install` then makes it a service
	install -D -m 755 bin/peer $(DESTDIR)$(PREFIX)/bin/peer.new
	mv $(DESTDIR)$(PREFIX)/bin/peer.new $(DESTDIR)$(PREFIX)/bin/peer

ARCHS := amd64 arm64
DIST  := dist
release: VERSION := 0.5.0
release: ## Build Debian packages, and archives for Linux, macOS and Windows, in dist, signed with the file KEY (VERSION=0.5.0, ARCHS="amd64 arm64")
	@scripts/release '$(DIST)' '$(KEY)' $(VERSION) $(ARCHS)

demo: ## Bring up three machines on this one and run the examples (calls sudo)
	@examples/demo/run

test: ## Run the tests that need only Go, and a sample of each simulation (SHUFFLE=on for a random order)
	@scripts/test

test-system: ## Run all other tests, and more seeds (root; installs Debian packages)
	@[[ $$EUID -eq 0 ]] || { echo 'These tests need root. Run: sudo env "PATH=$$PATH" make test-system' >&2; exit 1; }
	@scripts/packages test
	@scripts/test system

APPS := .
apps: ## Run real software from its Compose files, or the tests that match APPS (root; needs micromamba)
	@scripts/packages apps
	@$(MAKE) --no-print-directory build
	go test -count=1 -timeout 0 -v -tags apps -run '$(APPS)' ./test/apps

vm-test: ## Install, reboot, upgrade and restore three virtual machines (root; DEBIAN=13, see scripts/vm-test)
	@scripts/vm-test '$(VM)' $(STAGES)

# `go tool` ignores -trimpath, and would compile the standard library once more.
lint: ## Check format, vet, staticcheck, the project's own rules, and the dashboard's JavaScript
	@unformatted=$$(gofmt -l . | grep -v node_modules || true); \
	  if [[ -n $$unformatted ]]; then echo "Not formatted (run gofmt -w):"; echo "$$unformatted"; exit 1; fi
	go vet -tags apps,stress,system ./...
	go vet -tags planted ./sim
	go run honnef.co/go/tools/cmd/staticcheck -tags apps,stress,system ./...
	go test -count=1 -tags system ./test/lint
	scripts/web lint

# Each target compiles all libraries again, so the default has each system and each processor once, without optimisation.
TARGETS := darwin/arm64 windows/amd64
portable: ## Check that the program builds for macOS and Windows (TARGETS="darwin/arm64 windows/amd64")
	@for target in $(TARGETS); do \
	  echo "build for $$target"; \
	  GOOS=$${target%/*} GOARCH=$${target#*/} go build -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' -o /dev/null ./cmd/peer; \
	done

PARTS :=
bench: ## Measure, side by side with others where they are named (root; PARTS="log net" for some)
	@scripts/packages bench
	go run ./test/bench $(PARTS)

EXECUTIONS := 1000000
fuzz: ## Feed each decoder EXECUTIONS=1000000 inputs that a fuzzer makes up
	@scripts/fuzz $(EXECUTIONS)

SEEDS := 20000
FIRST := 1
sim: export GOGC := off
sim: export GOMEMLIMIT := 512MiB
sim: ## Simulate clusters under faults, one for each of SEEDS=20000 seeds from FIRST=1 on; then all seeds of the other simulations
	SEEDS=$(SEEDS) FIRST=$(FIRST) go test -count=1 -timeout 0 -v -run TestShortSeeds ./sim
	env -u SEEDS -u FIRST ALL_SEEDS=1 go test -count=1 -timeout 0 -v -skip TestShortSeeds ./sim

PEERS := 250
PODS  := 250
scale: ## Simulate the joins of PEERS=250 machines, a rollout of PODS=250, and the loss of a tenth (12 GiB, 15 minutes)
	GOMEMLIMIT=11GiB PEERS=$(PEERS) PODS=$(PODS) go test -timeout 0 -v -run '^$$' -bench Scale -benchtime 1x ./sim

EDITS    := 100000
STARTS   := 10000
MACHINES := 10000
lives: ## Measure what remains of EDITS=100000, STARTS=10000 of a peer, and MACHINES=10000 that joined and left
	EDITS=$(EDITS) STARTS=$(STARTS) MACHINES=$(MACHINES) NEWCOMERS=40 go test -count=1 -timeout 0 -v -run TestMany ./sim

ROUNDS := 1000
STORMS := 1,2,3
STRESS := 30m
soak: build ## Run a storm of 20 minutes for each seed of STORMS=1,2,3 and one with short leases, stress those for STRESS=30m, kill peers and rot disks ROUNDS=1000 times (root)
	@scripts/packages test
	go run ./test/soak/storm -peer $(PROGRAM) -seeds $(STORMS)
	go run ./test/soak/storm -peer $(PROGRAM) -seeds 1 -short
	ROUNDS=$(ROUNDS) STRESS=$(STRESS) go test -count=1 -timeout 0 -v -tags stress,system ./test/soak
	STARLING_STORE_KILLS=$(ROUNDS) STARLING_STORE_FLIPS=$(ROUNDS) STARLING_STORE_POWER=$(ROUNDS) STARLING_STORE_CUTS=$(ROUNDS) \
	  go test -count=1 -timeout 0 -v -tags system -run 'TestKilledWriterLosesNothing|TestBitFlips|TestPowerLossLosesNothing|TestTruncatedFiles' ./peer/store

generate: ## Generate code from api/v1/starling.proto, the rules of diagnosis and the tables of fields, and compile the programs in C
	go run ./scripts/gen
	$(MAKE) reference

reference: ## Generate docs/reference from the tables of fields, the help, and the lists of codes and metrics
	go test ./api ./cmd/peer/internal/cli ./internal/claims ./feature/diagnose/explain ./feature/telemetry/metrics \
	  -run TestReferenceIsCurrent -rewrite-docs

clean: ## Remove what was built
	rm -rf bin dist
