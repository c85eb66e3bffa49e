# slotd: build, test, demo, bench, install. `make help` says what each target does.
#
# VARIANT=release (default) | asan | tsan | debug chooses the compiler's flags and the folder below build/.
# V=1 shows whole commands; WERROR=1 makes warnings errors, as CI does.

VARIANT ?= release
CC = gcc
PREFIX ?= /usr/local

VERSION = 0.1.0

# Trying the built-in rules for each file would take most of the time of a build that has little to do.
MAKEFLAGS += --no-builtin-rules

OUT_release = build
OUT_debug = build/debug
OUT_asan = build/asan
OUT_tsan = build/tsan
OUT := $(OUT_$(VARIANT))

# `make static ARCH=arm64` cross-compiles, with libraries that are unpacked below build/arm64.
ARCH =
ifeq ($(ARCH),arm64)
OUT := build/arm64
# Debian's cross GCC is too old as a compiler; clang uses its linker and its runtime library.
CC = clang-22 --target=aarch64-linux-gnu
CROSS_ROOT = $(OUT)/libraries
CPPFLAGS += -isystem $(CROSS_ROOT)/usr/include -isystem $(CROSS_ROOT)/usr/include/aarch64-linux-gnu
LDFLAGS += -L$(CROSS_ROOT)/usr/lib/aarch64-linux-gnu
else ifneq ($(ARCH),)
$(error ARCH must be arm64, or empty for the architecture of this machine)
endif

# -g1 is enough for backtraces and profiles. Variables and types would take a fifth more time to compile; CFLAGS=-g adds them.
DEBUG_INFO := $(if $(filter -g%,$(CFLAGS)),,-g1)
FLAGS_release = -O3 $(DEBUG_INFO) -fno-omit-frame-pointer
# SLOTD_CHECKS: each use of a key is checked (server/dispatch/key.c, server/store/store.c).
FLAGS_debug = -O0 -g3 -DSLOTD_CHECKS
FLAGS_asan = -O1 -g1 -fno-omit-frame-pointer -fsanitize=address,undefined -fno-sanitize-recover=undefined \
	-DSLOTD_SANITIZE -DSLOTD_CHECKS
FLAGS_tsan = -O1 -g1 -fno-omit-frame-pointer -fsanitize=thread -DSLOTD_SANITIZE -DSLOTD_CHECKS

# CPPFLAGS, CFLAGS and LDFLAGS of the environment come first, as packages want it. Rows of tables leave fields out on purpose.
CFLAGS += -std=gnu23 -Wall -Wextra $(if $(WERROR),-Werror) -Wshadow -Wstrict-prototypes -Wmissing-prototypes \
	-Wvla -Wno-unused-parameter -Wno-missing-field-initializers -D_GNU_SOURCE -DSLOTD_VERSION='"$(VERSION)"' \
	-I. -pthread $(FLAGS_$(VARIANT))
LDFLAGS += -pthread $(FLAGS_$(VARIANT))

# The sanitizers bring an allocator of their own.
JEMALLOC_release = -ljemalloc
JEMALLOC_debug = -ljemalloc
JEMALLOC := $(JEMALLOC_$(VARIANT))

# The gold linker, where it is installed, takes half of the time for the hundreds of test programs.
GOLD := $(shell $(CC) -fuse-ld=gold -Wl,--version >/dev/null 2>&1 && echo -fuse-ld=gold)

# Tests start slotd and slotctl thousands of times. With static sanitizers and fixed addresses, there is less to relocate at the
# start, and less to search for pointers at the exit.
LINK_asan = $(CC) $(GOLD) -no-pie $(if $(findstring gcc,$(CC)),-static-libasan -static-libubsan)
LINK_tsan = $(CC) $(GOLD) -no-pie $(if $(findstring gcc,$(CC)),-static-libtsan)
LINK = $(or $(LINK_$(VARIANT)),$(CC))

COMMON_LIBS = -llzf -lm
# server/script/vm_internals.c replaces a private function of Lua, which is possible only with the static library.
LUA_LIBS = -Wl,--wrap=luaS_newlstr,--undefined=__wrap_luaS_newlstr -l:liblua5.1.a
SERVER_LIBS = -levent_core -levent_pthreads -luring -lssl -lcrypto $(LUA_LIBS) -lpcre2-8 $(JEMALLOC) $(COMMON_LIBS)
CONSOLE_LIBS = -levent_core -levent_extra -levent_openssl -lssl -lcrypto -lz -lhiredis -ljansson -lncursesw -ltinfo \
	$(COMMON_LIBS)

COMMON_SRC := $(sort $(wildcard common/*.c))
SERVER_SRC := $(sort $(wildcard server/*.c server/*/*.c server/*/*/*.c))
CONSOLE_SRC := $(sort $(wildcard console/*.c console/*/*.c))

objects = $(patsubst %.c,$(OUT)/obj/%.o,$(1))

# Begins the commands of a build: prints a short line, such as "CC server/main.c", instead of the command. Not with V=1.
Q = $(if $(filter 1,$(V)),,@echo '$(if $(filter %.o,$@),CC $<,$(if $(filter %.a,$@),AR,LINK) $@)';)

COMMON_OBJ := $(call objects,$(COMMON_SRC))
SERVER_OBJ := $(call objects,$(SERVER_SRC))
CONSOLE_OBJ := $(call objects,$(CONSOLE_SRC))

# These are slotd under other names.
CHECKERS = slotd-check-aof slotd-check-rdb

.PHONY: all
all: $(OUT)/slotd $(OUT)/slotctl $(addprefix $(OUT)/,$(CHECKERS)) ## build slotd and slotctl into build/

$(OUT)/slotd: $(SERVER_OBJ) $(COMMON_OBJ)
	$(Q)$(LINK) $(LDFLAGS) -o $@ $^ $(SERVER_LIBS)

$(OUT)/slotd-check-%: | $(OUT)/slotd
	@ln -sf slotd $@

$(OUT)/slotctl: $(CONSOLE_OBJ) $(COMMON_OBJ)
	$(Q)$(LINK) $(LDFLAGS) -o $@ $^ $(CONSOLE_LIBS)

# Debian has liblzf as a shared library and as source. The libcrypto of Debian 13 needs libzstd.
STATIC_LIBS = /usr/src/liblzf/lzf_?.c $(filter-out -llzf,$(CONSOLE_LIBS)) -lzstd

$(OUT)/slotctl-static: $(CONSOLE_OBJ) $(COMMON_OBJ)
	$(Q)$(CC) -static $(LDFLAGS) -o $@ $^ $(STATIC_LIBS)

# -O3 would take a third more time to compile the console, and make nothing in it noticeably faster.
$(OUT)/obj/console/%.o: FLAGS_release += -O2
# slotctl spends its time in client/, model/ and the libraries. With less optimization, the rest compiles in 70 % of the time.
$(OUT)/obj/console/cli/%.o $(OUT)/obj/console/operation/%.o $(OUT)/obj/console/tui/%.o: FLAGS_release += -O1
$(OUT)/obj/console/cli/%.o $(OUT)/obj/console/operation/%.o: FLAGS_asan += -O0
# Compiling most tests takes longer than running them, so they aren't optimized. Debug information would double the time to
# link them, so they have it only in the other variants, or with TEST_DEBUG=1.
TEST_FLAGS_release = $(if $(TEST_DEBUG),-g,-g0)
TEST_LDFLAGS_release = $(if $(TEST_DEBUG),,-Xlinker --strip-debug)
$(OUT)/obj/tests/%: FLAGS_$(VARIANT) += -O0 $(TEST_FLAGS_$(VARIANT))
$(OUT)/obj/tests/support/simul%.o $(OUT)/obj/tests/bench/%.o: private FLAGS_$(VARIANT) += -O2

# Stops make if the compiler is too old. It runs once, and only if something is compiled, so `sudo make install` needs no compiler.
CC_IS_RECENT = $(shell echo __GNUC__ __clang_major__ | $(CC) -E -P - 2>/dev/null | awk '$$1 >= 16 || $$2 + 0 >= 22')
CHECK_CC = $(eval CHECK_CC :=)$(if $(CC_IS_RECENT),,\
	$(error GCC 16 or later is required, but $(CC) is older or missing. To choose another compiler: make CC=/path/to/gcc))

# Without a library, the first error says how to install it.
HEADERS = stdio.h event2/event.h liburing.h hiredis/hiredis.h ncurses.h jansson.h zlib.h jemalloc/jemalloc.h \
	liblzf/lzf.h openssl/ssl.h lua5.1/lua.h pcre2.h xxhash.h
$(OUT)/obj/libraries:
	@mkdir -p $(@D)
	$(CHECK_CC)
	@printf '#include <%s>\n' $(HEADERS) | $(CC) $(CPPFLAGS) -DPCRE2_CODE_UNIT_WIDTH=8 -E - >/dev/null || \
		{ echo "make: a library is missing. To install what is needed: tests/tool/deps build" >&2; exit 1; }
	@touch $@

$(OUT)/obj/%.o: %.c | $(OUT)/obj/libraries
	@mkdir -p $(@D)
	$(CHECK_CC)
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -MMD -MP -c -o $@ $<

# Every test begins with assertion.h and Criterion's headers, so these are precompiled. Where the flags of a test differ, gcc reads
# the copy of the header instead.
PRELUDE = $(OUT)/obj/tests/assertion.h
$(PRELUDE): tests/support/assertion.h | $(OUT)/obj/libraries
	@mkdir -p $(@D)
	@$(if $(findstring gcc,$(CC)),$(CC) $(CPPFLAGS) $(CFLAGS) -x c-header -o $@.gch $<,rm -f $@.gch)
	@cp $< $@

$(OUT)/obj/tests/%.o: tests/%.c $(PRELUDE)
	@mkdir -p $(@D)
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -include $(PRELUDE) -MMD -MP -c -o $@ $<

# Objects of tests stay: several programs are made of each.
.SECONDARY:

-include $(shell find $(OUT)/obj -name '*.d' 2>/dev/null)

# Tests. Each file becomes a program with the runner tests/tool/forked.c. tests/unit/NAME.c is linked with all objects of the
# server (console_NAME.c: of the console) except main.o, and is built in every variant. Tests of real processes are linked only
# with common/ and tests/support/. They are built once, and run with the servers of all variants, which $SERVER names.

UNIT_SRC := $(sort $(wildcard tests/unit/*.c))
UNIT_BIN := $(patsubst tests/unit/%.c,$(OUT)/tests/unit/%,$(UNIT_SRC))
SUPPORT_OBJ := $(call objects,$(sort $(wildcard tests/support/*.c)))
LIB_OBJ := $(filter-out $(OUT)/obj/server/main.o $(OUT)/obj/console/main.o,$(COMMON_OBJ) $(SERVER_OBJ))

CONSOLE_LIB_OBJ := $(filter-out $(OUT)/obj/console/main.o,$(CONSOLE_OBJ) $(COMMON_OBJ))

programs = $(patsubst tests/%.c,$(OUT_release)/tests/%,$(sort $(wildcard tests/$(1)/*.c)))
INTEGRATION_BIN := $(call programs,integration)
FAULT_BIN := $(call programs,fault)
INTEROP_BIN := $(call programs,interop)
CONSOLE_BIN := $(call programs,console)
BENCH_BIN := $(call programs,bench)

$(OUT)/tests/libserver.a: $(LIB_OBJ)
	@mkdir -p $(@D)
	@rm -f $@
	$(Q)ar rcs $@ $^

$(OUT)/tests/libsupport.a: $(SUPPORT_OBJ) $(COMMON_OBJ)
	@mkdir -p $(@D)
	@rm -f $@
	$(Q)ar rcs $@ $^

# For tests/unit/console_NAME.c.
$(OUT)/tests/libconsole.a: $(CONSOLE_LIB_OBJ)
	@mkdir -p $(@D)
	@rm -f $@
	$(Q)ar rcs $@ $^

TEST_LDFLAGS = $(LDFLAGS) $(GOLD) $(TEST_LDFLAGS_$(VARIANT))

RUNNER = $(OUT)/obj/tests/tool/forked.o

$(OUT)/tests/unit/%: $(OUT)/obj/tests/unit/%.o $(RUNNER) $(OUT)/tests/libsupport.a $(OUT)/tests/libserver.a
	@mkdir -p $(@D)
	$(Q)$(CC) $(TEST_LDFLAGS) -o $@ $^ -lcriterion -lhiredis $(SERVER_LIBS)

# Loads Debian's cjson.so, which calls the Lua of the program.
$(OUT)/tests/unit/lua_functions: private TEST_LDFLAGS += -rdynamic

$(OUT)/tests/unit/console_%: $(OUT)/obj/tests/unit/console_%.o $(RUNNER) $(OUT)/tests/libsupport.a $(OUT)/tests/libconsole.a
	@mkdir -p $(@D)
	$(Q)$(CC) $(TEST_LDFLAGS) -o $@ $^ -lcriterion $(CONSOLE_LIBS)

define process_test
$(OUT_release)/tests/$(1)/%: $(OUT_release)/obj/tests/$(1)/%.o $(OUT_release)/obj/tests/tool/forked.o \
		$(OUT_release)/tests/libsupport.a
	@mkdir -p $$(@D)
	$$(Q)$$(CC) $$(TEST_LDFLAGS) -o $$@ $$^ -lcriterion -lhiredis $$(LIBS_$(1)) -lssl -lcrypto $$(COMMON_LIBS)
endef
LIBS_console = -ljansson
LIBS_bench = -levent_core -lutil

# Has a main function of its own.
$(OUT_release)/tests/bench/console: $(OUT_release)/obj/tests/bench/console.o $(OUT_release)/tests/libsupport.a
	@mkdir -p $(@D)
	$(Q)$(CC) $(TEST_LDFLAGS) -o $@ $^ -lcriterion -lhiredis $(LIBS_bench) $(COMMON_LIBS)

# Are loaded into servers by tests.
$(OUT_release)/tests/%.so: tests/tool/%.c
	@mkdir -p $(@D)
	$(Q)$(CC) $(CFLAGS) -shared -fPIC -o $@ $<
$(OUT_release)/tests/fault/guarantees: | $(OUT_release)/tests/synced_lengths.so
# Writes recordings of large clusters.
$(OUT_release)/tests/large_recording: $(OUT_release)/obj/tests/tool/large_recording.o $(OUT_release)/tests/libconsole.a
	$(Q)$(CC) $(LDFLAGS) -o $@ $^ $(CONSOLE_LIBS)
$(OUT_release)/tests/console/tui_large: | $(OUT_release)/tests/large_recording
$(INTEGRATION_BIN) $(FAULT_BIN) $(CONSOLE_BIN): | $(OUT_release)/tests/bad_host.so

$(foreach kind,integration fault interop console bench,$(eval $(call process_test,$(kind))))

# The server and the console under test: SERVER=redis-server asks Debian's what it says to the same tests.
SERVER ?= $(OUT)/slotd
CONSOLE ?= $(OUT)/slotctl
export SERVER CONSOLE
# Holds redis-server 7.0 where the system has another version (tests/tool/peers).
export PATH := $(CURDIR)/build/peers/redis-7.0:$(PATH)
RUN = tests/tool/run-tests$(if $(TEST_JOBS), -j $(TEST_JOBS))
BUILT = $(MAKE) --no-print-directory -j$$(nproc)

.PHONY: unit
unit: $(UNIT_BIN) ## build and run the unit tests
	$(RUN) -g unit $(UNIT_BIN)

.PHONY: integration
integration: $(INTEGRATION_BIN) ## run tests with real processes: clusters, replication, restarts, clients
	$(RUN) -g integration -s $^

.PHONY: fault
fault: $(FAULT_BIN) ## run tests with full disks, damaged files, kill -9 and hostile clients
	$(RUN) -g fault -s $^

# Most of the time the tests wait, so they all run at once.
FAULT_ROUNDS ?= 10
.PHONY: faults
faults: all $(OUT_release)/tests/fault/guarantees ## print which faults lose acknowledged writes, beside redis-server; FAULT_ROUNDS=N: faults of each kind
	FAULT_ROUNDS=$(FAULT_ROUNDS) $(OUT_release)/tests/fault/guarantees -j9

.PHONY: interop
interop: $(INTEROP_BIN) ## compare replies of slotd and redis-server; clusters of both
	$(RUN) -g interop -s $^ -g interop tests/tool/command-table

.PHONY: peer-suite
peer-suite: $(OUT)/slotd ## run the tests of Redis 7.0.15 or Valkey 8.0.1 with slotd: REDIS=folder or VALKEY=folder with its sources [FILES="unit/auth ..."]
	tests/tool/peer-suite "$(or $(REDIS),$(VALKEY))" $(FILES)
	$(if $(and $(REDIS),$(VALKEY)),tests/tool/peer-suite "$(VALKEY)" $(FILES))

.PHONY: console-tests
console-tests: $(CONSOLE_BIN) ## run the tests of slotctl, in a terminal and from scripts
	$(RUN) -g console -s $^

.PHONY: layers
layers: all ## check that folders use only folders below them, and that names are unique
	tests/tool/check-layers
	tests/tool/check-names

.PHONY: compilers
compilers: ## check the sources with clang 22; COMPILERS="PATH ...": with these compilers
	@$(if $(COMPILERS),,tests/tool/deps compilers)
	@tests/tool/compilers "$(or $(COMPILERS),clang-22)" '$(subst ',,$(CFLAGS))' $(COMMON_SRC) $(SERVER_SRC) $(CONSOLE_SRC)

.PHONY: test-programs
test-programs: $(UNIT_BIN) $(INTEGRATION_BIN) $(FAULT_BIN) $(INTEROP_BIN) $(CONSOLE_BIN)

.PHONY: test
test: ## install what is missing, build, run all tests but the long ones; ends with "N passed, N failed"
	@tests/tool/deps test
	$(MAKE) --no-print-directory -j$$(($$(nproc) + 1)) peers all test-programs fuzz-programs
	$(RUN) \
		-g console -s -e TESTS=quick $(CONSOLE_BIN) \
		-g interop -s -e TESTS=quick $(INTEROP_BIN) \
		-g integration -s -e TESTS=quick $(INTEGRATION_BIN) \
		-g fault -s -e TESTS=quick $(FAULT_BIN) \
		-g unit -e TESTS=quick $(UNIT_BIN) \
		-g fuzz $(call FUZZ_RUNS,$(OUT)) \
		-g sources tests/tool/check-layers tests/tool/check-names tests/tool/check-texts tests/tool/command-table

# The thread sanitizer runs only unit tests that can start threads; slotctl has none.
UNIT_release = $(patsubst tests/unit/%.c,$(OUT_release)/tests/unit/%,$(UNIT_SRC))
# bus_cost only counts the bytes of code that the other simulations run, too.
UNIT_asan = $(patsubst $(OUT_release)/%,$(OUT_asan)/%,$(filter-out %/bus_cost,$(UNIT_release)))
UNIT_console = $(filter $(OUT_release)/tests/unit/console_%,$(UNIT_release))
UNIT_server = $(filter-out $(UNIT_console),$(UNIT_release))
UNIT_tsan = $$(grep -l pthread_create $(UNIT_server) | sed 's,^$(OUT_release)/,$(OUT_tsan)/,')
# What valgrind adds to the address sanitizer is the use of uninitialized memory, at ten times the cost. `make check` uses it for
# the code that parses or encodes bytes; `make valgrind` for all.
UNIT_valgrind = $(addprefix $(OUT_release)/tests/unit/,address aof_manifest buffer console_client console_recording entry intset \
	listpack message number rdb_file rdb_payload rdb_read rdb_value rdb_write reply resp saved_state stream topology words ziplist)

VALGRIND = valgrind -q --vgdb=no --read-inline-info=no \
	--suppressions=$(CURDIR)/tests/tool/valgrind.supp \
	--leak-check=full --show-leak-kinds=definite --errors-for-leak-kinds=definite \
	--log-file=REPORTS/valgrind.%p

DASHBOARD_BIN := $(filter %/tui %/tui_views %/tui_sizes,$(CONSOLE_BIN))

# TEST_SLOWNESS raises the time limits and lowers amounts for slower programs.
.PHONY: check
check: deps ## run the long tests, and most others with sanitizers and valgrind
	$(BUILT) VARIANT=release all test-programs
	$(BUILT) VARIANT=asan all $(UNIT_asan) fuzz-programs
	$(BUILT) VARIANT=tsan $(OUT_tsan)/slotd $(UNIT_tsan)
	$(RUN) \
		-g asan-dashboard -s -e CONSOLE=$(OUT_asan)/slotctl -e TEST_SLOWNESS=2 $(DASHBOARD_BIN) \
		-g long -s -e TESTS=long $(filter-out $(DASHBOARD_BIN),$(CONSOLE_BIN)) $(INTEROP_BIN) \
		-g heavy -s -e TESTS=heavy $(INTEGRATION_BIN) $(FAULT_BIN) $(UNIT_release) \
		-g asan-integration -s -r -e TESTS=sanitized -e SERVER=$(OUT_asan)/slotd -e TEST_SLOWNESS=2 $(INTEGRATION_BIN) $(FAULT_BIN) \
		-g tsan-integration -s -r -e TESTS=threads -e SERVER=$(OUT_tsan)/slotd -e TEST_SLOWNESS=4 $(INTEGRATION_BIN) \
		-g valgrind-unit -r -e TESTS=sanitized -e TEST_SLOWNESS=20 -w "$(VALGRIND)" $(UNIT_valgrind) \
		-g tsan-unit -e TESTS=threads -e TEST_SLOWNESS=6 $(UNIT_tsan) \
		-g asan-unit -e TESTS=sanitized -e TEST_SLOWNESS=2 $(UNIT_asan) \
		-g fuzz $(call FUZZ_RUNS,$(OUT_asan))

SERVERS ?= $(OUT_release)/slotd $(shell command -v redis-server) build/peers/valkey/server build/peers/redis-8.6/server
.PHONY: check-every-case
check-every-case: deps ## run all combinations of outages, and all pairs of operations, on slotd, Redis and Valkey; SERVERS="PATH ...": on these
	$(BUILT) VARIANT=release all $(OUT_release)/tests/console/recovery $(OUT_release)/tests/console/at_once
	for server in $(SERVERS); do \
		[ -e $$server ] || { echo "$$server is missing: skipped"; continue; }; \
		export EVERY_CASE=1 SERVER=$$server; \
		$(OUT_release)/tests/console/recovery -j3 --filter '*/@(most_primaries_are|all_primaries_are|one_primary_is)_lost' && \
		$(OUT_release)/tests/console/at_once --filter '*/no_pair_of_operations_loses_a_key' || exit 1; \
	done

.PHONY: valgrind
valgrind: deps ## run all unit tests under valgrind
	$(BUILT) VARIANT=release $(UNIT_release)
	$(RUN) -g valgrind-unit -e TEST_SLOWNESS=20 -w "$(VALGRIND)" $(UNIT_release)

# Fuzzers: each tests/fuzz/NAME.c has LLVMFuzzerTestOneInput; its corpus is tests/fuzz/corpus/NAME/. They run with the
# address and undefined-behaviour sanitizers.
FUZZ_SRC := $(filter-out tests/fuzz/corpus_main.c,$(sort $(wildcard tests/fuzz/*.c)))
FUZZ_BIN := $(patsubst tests/fuzz/%.c,$(OUT)/tests/fuzz/%,$(FUZZ_SRC))
FUZZ_NAMES := $(patsubst tests/fuzz/%.c,%,$(FUZZ_SRC))
FUZZ_RUNS = $(foreach name,$(FUZZ_NAMES),"$(1)/tests/fuzz/$(name) tests/fuzz/corpus/$(name)")
FUZZ_SECONDS ?= 30
FUZZ_RANDOM_RUNS = $(foreach name,$(FUZZ_NAMES),\
	"$(OUT_asan)/tests/fuzz/$(name) -t $(FUZZ_SECONDS) tests/fuzz/corpus/$(name)")

# For the fuzzers, Lua is built with the address sanitizer, too, if `make deps` could get its source. (Lua expects integers
# to wrap around, which is undefined behaviour.)
LUA_SOURCE = build/lua5.1/src
LUA_OBJ_asan := $(patsubst $(LUA_SOURCE)/%.c,$(OUT)/obj/lua/%.o,\
	$(filter-out %/lua.c %/luac.c %/print.c,$(wildcard $(LUA_SOURCE)/*.c)))
LUA_OBJ = $(LUA_OBJ_$(VARIANT))
FUZZ_LIBS = $(if $(LUA_OBJ),$(filter-out -l:liblua5.1.a,$(SERVER_LIBS)),$(SERVER_LIBS))

$(OUT)/obj/lua/%.o: $(LUA_SOURCE)/%.c
	@mkdir -p $(@D)
	$(Q)$(CC) $(FLAGS_$(VARIANT)) -fno-sanitize=undefined -DLUA_USE_APICHECK -w -c -o $@ $<

$(OUT)/tests/fuzz/%: $(OUT)/obj/tests/fuzz/%.o $(OUT)/obj/tests/fuzz/corpus_main.o \
		$(OUT)/tests/libsupport.a $(OUT)/tests/libserver.a $(LUA_OBJ)
	@mkdir -p $(@D)
	$(Q)$(CC) $(TEST_LDFLAGS) -o $@ $^ $(FUZZ_LIBS)

.PHONY: fuzz-programs
fuzz-programs: $(FUZZ_BIN)

.PHONY: fuzz
fuzz: deps ## run the parsers and scripts with random inputs, FUZZ_SECONDS=30 for each fuzzer
	$(BUILT) VARIANT=asan fuzz-programs
	$(RUN) -g fuzz -t $$(($(FUZZ_SECONDS) * 2 + 240)) $(FUZZ_RANDOM_RUNS)

.PHONY: fuzz-corpus
fuzz-corpus: ## run the parsers and scripts with the saved inputs of the fuzzers
	$(BUILT) VARIANT=asan fuzz-programs
	$(RUN) -g fuzz $(call FUZZ_RUNS,$(OUT_asan))

.PHONY: bench
bench: all $(OUT_release)/tests/bench/tls ## compare speed and memory of slotd and redis-server (BENCH_QUICK=1: shorter)
	tests/bench/run

.PHONY: bench-commands
bench-commands: all $(OUT_release)/tests/bench/commands ## compare the CPU time of single commands with Valkey's; ONLY=text: the requests that contain it
	$(OUT_release)/tests/bench/commands

.PHONY: bench-console
bench-console: all $(BENCH_BIN) ## measure the dashboard: from a key to its paint, and its cost with 6 and 200 nodes
	$(OUT_release)/tests/bench/console

.PHONY: bench-slots
bench-slots: all $(OUT_release)/tests/bench/slots ## compare how fast slotd, Valkey and redis-server move slots while clients write
	$(OUT_release)/tests/bench/slots -j1

.PHONY: demo
demo: ## six nodes on 127.0.0.1:7001-7006 with sample data and a light load, and the dashboard; DEMO_PORT=7101: other ports
	@tests/tool/deps build
	@$(BUILT) all
	@tests/tool/demo

.PHONY: demo-stop
demo-stop: $(OUT)/slotctl ## stop the nodes and the load of the demo; the data stays in ./demo
	@tests/tool/demo stop

# For packages: DESTDIR goes before all paths. The unit names the program by its path.
BINDIR = $(DESTDIR)$(PREFIX)/bin
SHAREDIR = $(DESTDIR)$(PREFIX)/share
UNITDIR = $(DESTDIR)$(PREFIX)/lib/systemd/system
SYSUSERSDIR = $(DESTDIR)$(PREFIX)/lib/sysusers.d
COMPLETIONDIR = $(SHAREDIR)/bash-completion/completions
ZSHDIR = $(SHAREDIR)/zsh/site-functions
MANDIR = $(SHAREDIR)/man
CONFIG = $(PREFIX)/share/slotd/slotd.conf

.PHONY: install
install: all ## install below PREFIX (/usr/local): programs, man pages, slotd.conf, systemd unit, completion
	install -D -m 755 $(OUT)/slotd "$(BINDIR)/slotd"
	install -D -m 755 $(OUT)/slotctl "$(BINDIR)/slotctl"
	install -D -m 644 conf/slotd.conf "$(DESTDIR)$(CONFIG)"
	install -D -m 644 conf/slotctl.bash-completion "$(COMPLETIONDIR)/slotctl"
	install -D -m 644 conf/slotctl.zsh-completion "$(ZSHDIR)/_slotctl"
	install -d "$(MANDIR)/man1" "$(MANDIR)/man8"
	$(OUT)/slotctl --print-man >"$(MANDIR)/man1/slotctl.1"
	sed 's|/usr/local/share/slotd/slotd.conf|$(CONFIG)|' conf/slotd.8 >"$(MANDIR)/man8/slotd.8"
	chmod 644 "$(MANDIR)/man1/slotctl.1" "$(MANDIR)/man8/slotd.8"
	install -m 644 conf/slotd-check-aof.8 "$(MANDIR)/man8"
	ln -sf slotd-check-aof.8 "$(MANDIR)/man8/slotd-check-rdb.8"
	for name in $(CHECKERS); do ln -sf slotd "$(BINDIR)/$$name"; done
	install -D -m 644 conf/slotd.sysusers "$(SYSUSERSDIR)/slotd.conf"
	install -d "$(UNITDIR)"
	sed 's|/usr/local/bin|$(PREFIX)/bin|' conf/slotd@.service >"$(UNITDIR)/slotd@.service"
	chmod 644 "$(UNITDIR)/slotd@.service"

.PHONY: uninstall
uninstall: ## remove what install has put there; changed configuration and data stay
	rm -f "$(BINDIR)/slotd" "$(BINDIR)/slotctl" "$(COMPLETIONDIR)/slotctl" "$(ZSHDIR)/_slotctl" "$(SYSUSERSDIR)/slotd.conf" \
		"$(UNITDIR)/slotd@.service" "$(MANDIR)/man1/slotctl.1" "$(MANDIR)/man8/slotd.8"
	for name in $(CHECKERS); do rm -f "$(BINDIR)/$$name" "$(MANDIR)/man8/$$name.8"; done
	if cmp -s conf/slotd.conf "$(DESTDIR)$(CONFIG)"; then rm "$(DESTDIR)$(CONFIG)"; fi
	rmdir "$(dir $(DESTDIR)$(CONFIG))" 2>/dev/null || true

.PHONY: static
static: ## build slotctl as one file for any Linux of this architecture: build/slotctl-static; ARCH=arm64: build/arm64/slotctl-static
	@tests/tool/deps $(or $(ARCH),release) $(CROSS_ROOT)
	@$(BUILT) $(OUT)/slotctl-static

# The version of the packages is that of the programs. DEB_PROGRAMS names programs that are packaged as they are, instead of
# being compiled again with Debian's hardening flags.
.PHONY: deb
deb: ## build the Debian packages slotctl and slotd into build/deb/
	@tests/tool/deps release
	rm -rf build/deb
	mkdir -p build/deb/source
	cp -r Makefile common server console conf build/deb/source
	mv build/deb/source/conf/debian build/deb/source
	sed -i '1s/(.*)/($(VERSION))/' build/deb/source/debian/changelog
	$(if $(DEB_PROGRAMS),install --strip -D -t build/deb/source/build $(DEB_PROGRAMS))
	cd build/deb/source && dpkg-buildpackage --build=binary --no-sign $(if $(DEB_PROGRAMS),--no-pre-clean)

.PHONY: check-install
check-install: ## package the programs in build/, and install, upgrade and purge them in an overlay of this system (root)
	@tests/tool/deps install
	@$(BUILT) all $(OUT)/slotctl-static
	DEB_BUILD_OPTIONS=noautodbgsym $(MAKE) --no-print-directory deb DEB_PROGRAMS="$(OUT)/slotd $(OUT)/slotctl"
	tests/tool/check-install

.PHONY: check-packages
check-packages: ## run the demo, and build and use the packages and the static slotctl, in a bare Debian 12 and 13 (root; debootstrap, systemd-container); GCC_PATHS="PATH ...": the files of GCC 16
	tests/tool/check-packages

.PHONY: screenshots
screenshots: all ## pictures of the dashboard, from a real terminal on a real cluster, into screenshots/
	tests/tool/screenshots

.PHONY: deps
deps: ## install what the build and the tests need (Debian packages; root or sudo)
	@tests/tool/deps test
	@$(MAKE) --no-print-directory -j2 peers downloads

# Only the long tests and the sanitized fuzzers need these.
.PHONY: downloads
downloads:
	@tests/tool/lua-source build/lua5.1 || echo "make deps: no source of Lua: its fuzzer runs with Lua's own library"
	@tests/tool/client-packages build/clients || echo "make deps: no Node.js 26, or no packages: the tests of ioredis and node-redis are skipped"

# This mostly waits for the network, so `make test` builds in the meantime.
.PHONY: peers
peers:
	@tests/tool/peers build/peers || echo "make deps: not all other servers are there: tests with Redis 8 and Valkey 9 may be skipped, and those with redis-server need 7.0"

.PHONY: format
format: ## format the sources with clang-format 22
	@tests/tool/deps format
	clang-format-22 -i $(shell git ls-files '*.c' '*.h')

.PHONY: clean
clean: ## remove what was built
	rm -rf build

.PHONY: help
help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-14s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))
