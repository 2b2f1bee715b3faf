// Begins a job without starting the whole program: `LAUNCHER COMMAND ARG`. See ../launcher.go, and ../delegate.go for the messages.

#include "../../reaper/c/linux.h"

enum { FIRST_FILE = 3, SECOND_FILE = 4, READY = 5 };

// GREETING_SECONDS is how long the launcher waits for a keeper. After that, the program tries with more patience.
enum { GREETING_SECONDS = 2 };

// settings are the texts in the file LAUNCHER.settings, each of which ends with a zero.
struct settings {
	char *program, *socket, *shell, *script;
};

static _Noreturn void quit(int code)
{
	for (;;)
		CALL(exit_group, code);
}

// append copies a text with its final zero, and returns the place of that zero. It quits if the text does not fit before end.
static char *append(char *to, const char *end, const char *text)
{
	for (; to < end; to++, text++) {
		*to = *text;
		if (!*text)
			return to;
	}
	quit(1);
}

// take returns the next text before end, and moves past it.
static char *take(char **at, const char *end)
{
	char *text = *at;
	while (*at < end)
		if (!*(*at)++)
			return text;
	quit(1);
}

static void read_settings(struct settings *s, const char *launcher, char *room, long size)
{
	append(append(room, room + size, launcher), room + size, ".settings");
	long file = CALL(openat, AT_FDCWD, room, O_CLOEXEC);
	long n = CALL(read, file, room, size);
	if (n < 0)
		quit(1);

	const char *end = room + n;
	s->program = take(&room, end);
	s->socket = take(&room, end);
	s->shell = take(&room, end);
	s->script = take(&room, end);
}

static int await_byte(int fd)
{
	char byte;
	return CALL(read, fd, &byte, 1) == 1;
}

static int send_text(int fd, const char *text)
{
	return CALL(write, fd, text, length(text)) == length(text);
}

static int send_files(int keeper)
{
	struct iovec byte = {"", 1};
	struct two_rights rights = {sizeof rights, SOL_SOCKET, SCM_RIGHTS, {FIRST_FILE, SECOND_FILE}};
	struct msghdr message = {0, 0, &byte, 1, &rights, sizeof rights, 0};
	return CALL(sendmsg, keeper, &message) == 1;
}

// is_plain reports whether a text needs no escapes in JSON.
static int is_plain(const char *text)
{
	for (; *text; text++)
		if (*text < ' ' || *text > '~' || *text == '"' || *text == '\\')
			return 0;
	return 1;
}

// delegate returns the connection to the keeper that has started the job, or -1.
static int delegate(const char *socket, const char *arg)
{
	struct sockaddr_un address;
	address.family = AF_UNIX;
	char *end = append(address.path, address.path + sizeof address.path, socket);
	int keeper = (int)CALL(socket, AF_UNIX, SOCK_STREAM | O_CLOEXEC);
	if (!is_plain(arg) || CALL(connect, keeper, &address, end - (char *)&address) < 0)
		return -1;

	struct pollfd greeting = {keeper, POLLIN, 0};
	struct timespec patience = {GREETING_SECONDS, 0};
	if (CALL(ppoll, &greeting, 1, &patience) <= 0 || !await_byte(keeper))
		return -1;

	int sent = send_files(keeper) && send_text(keeper, "{\"Arg\":\"") && send_text(keeper, arg) && send_text(keeper, "\"}");
	return sent && await_byte(keeper) ? keeper : -1;
}

static void ignore(int signal)
{
	struct sigaction action = {SIG_IGN, 0, 0, 0};
	CALL(rt_sigaction, signal, &action, 0, sizeof action.mask);
}

// hold_place replaces the process with the placeholder.
static _Noreturn void hold_place(const struct settings *s, int keeper, int program, char **args, char **env)
{
	CALL(dup3, keeper, 0);
	CALL(dup3, keeper, 1);
	CALL(dup3, program, 2);
	char *placeholder[] = {"sh", "-c", s->script, args[1], args[2], 0};
	CALL(execve, s->shell, placeholder, env);

	// The job runs nevertheless, so wait for it here.
	send_text(READY, "\n");
	CALL(close, READY);
	while (await_byte(keeper))
		;
	quit(0);
}

// start gets the stack that the kernel has made: the number of arguments, these, 0, and the environment.
__attribute__((used)) static _Noreturn void start(long *stack)
{
	char **args = (char **)stack + 1, **env = args + stack[0] + 1;
	if (stack[0] != 3)
		quit(1);

	char room[2 * PATH_MAX];
	struct settings s;
	read_settings(&s, args[0], room, sizeof room);
	ignore(SIGHUP);
	ignore(SIGINT);
	ignore(SIGPIPE);

	int program = (int)CALL(openat, AT_FDCWD, s.program, O_CLOEXEC);
	int keeper = delegate(s.socket, args[2]);
	if (keeper >= 0)
		hold_place(&s, keeper, program, args, env);

	args[0] = s.program;
	CALL(execve, s.program, args, env);
	quit(1);
}
