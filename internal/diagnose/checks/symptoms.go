package checks

import "starling.dev/starling/internal/diagnose/finding"

// symptom is a kind of failure that the output of many programs describes in the same words.
type symptom struct {
	// name is the figure `cause` of a finding, and never changes.
	name string
	// remote says that the failure involves another program, which may still be starting.
	remote bool
	// texts are in lower case. A line that contains one of them has the symptom.
	texts  []string
	remedy remedy
}

// symptoms is the table of all symptoms. The first that matches a line counts, so the more specific ones come first.
var symptoms = []symptom{
	{name: "readonly", texts: []string{"read-only file system", readOnlyDatabase, "erofs:"}, remedy: makeWritable},
	{
		name: "watches", texts: []string{"number of file watchers reached", "inotify watch limit", "inotify instance limit"},
		remedy: advise("Raise fs.inotify.max_user_watches and fs.inotify.max_user_instances with sysctl on the pod's machine."),
	},
	{
		name: "space", remedy: makeSpace,
		texts: []string{"no space left on device", "disk quota exceeded", "database or disk is full", "enospc:"},
	},
	{
		name: "files", texts: []string{"too many open files", "no file descriptors available", "emfile:"},
		remedy: editing(raiseOpenFiles),
	},
	{
		name: "processes", remedy: editing("Raise {}.resources.processes with %s, unless the program leaks processes."),
		texts: []string{"can't fork", "cannot fork", "fork: retry", "unable to create native thread", "can't start new thread"},
	},
	{
		name: "memory", remedy: editing("Raise {}.resources.memory or the program's own limit with %s, or make it use less."),
		texts: []string{
			"cannot allocate memory", "out of memory", "outofmemoryerror", "memoryerror", "allowed memory size of", "bytes exhausted",
		},
	},
	{
		name: "maxmemory", remote: true, texts: []string{"oom command not allowed"},
		remedy: advise("The Redis or Valkey server is full. Raise its maxmemory, give it a maxmemory-policy that evicts keys, or delete keys."),
	},
	{
		name: "bus",
		texts: []string{
			" bus error  ", "bus error (core", ": bus error", "unexpected bus error", "sigbus", "to signal 7", "by signal 7", "on signal 7",
		},
		remedy: editing("A bus error mostly means that " + sharedMemory + " is too small. Add a larger tmpfs there to {}.mounts with %s."),
	},
	{
		name: "crash", texts: []string{"sigsegv", "core dumped", "to signal 11", "by signal 11", "on signal 11"},
		remedy: advise("A process has crashed. Check that its libraries and modules fit each other, or go back to an earlier image."),
	},
	{
		name: finding.ExplainsWorkers, texts: []string{"worker timeout (pid", "harakiri on worker"},
		remedy: correcting("The program kills workers that exceed its own timeout. Find out what delays them, or raise that timeout %s."),
	},
	{name: "address", texts: []string{"address already in use", "address in use", "eaddrinuse", "connection in use:"}, remedy: freePort},
	{name: "source", texts: []string{"cannot assign requested address", "address not available", "eaddrnotavail"}, remedy: findLocalAddress},
	{
		name: "roots",
		texts: []string{
			"could not find a suitable tls ca certificate bundle", "error setting certificate verify locations", "error setting certificate file",
			"problem with the ssl ca cert", "failed to load system roots", "trustanchors parameter must be non-empty",
		},
		remedy: editing("The program can't read its CA bundle. Install ca-certificates in the image, or add a bundle to {}.mounts with %s."),
	},
	{
		name: "timezone", texts: []string{"no time zone found with key", "unknown time zone ", "tzinfo::datasourcenotfound"},
		remedy: advise("If the zone's name is right, the image lacks time zone data. Install tzdata in it."),
	},
	{
		name: "corrupt",
		texts: []string{
			"database disk image is malformed", "file is not a database", "invalid page in block", "is marked as crashed",
			"database page corruption", "bad file format reading the append only file",
		},
		remedy: advise("A file of the database seems damaged. Stop its writers and keep a copy. Then restore a backup, or repair the file."),
	},
	{
		name: "charset", texts: []string{"incorrect string value"},
		remedy: advise("The text does not fit the column's character set. Use utf8mb4 for the table and for the connection."),
	},
	{
		name: "deadlock", texts: []string{"deadlock detected", "deadlock found when trying to get lock", "chosen as the deadlock victim"},
		remedy: advise("Transactions wait for each other's locks. Make the program take them in the same order, and retry after this error."),
	},
	{
		name: "statement", remote: true,
		texts: []string{
			"due to statement timeout", "maximum statement execution time exceeded", "max_statement_time exceeded",
			"operation exceeded time limit",
		},
		remedy: advise("The database cancels queries at a time limit, such as statement_timeout, whose unit is milliseconds. " +
			"Check that limit for the server, the database, the user and the connection, or make the queries faster."),
	},
	{
		name: "lock", remote: true, texts: []string{"due to lock timeout", "lock wait timeout exceeded"},
		remedy: advise("Queries give up waiting for a lock. End the transaction that holds it, or raise the database's lock timeout."),
	},
	{
		name: "certificate", remote: true,
		texts: []string{
			"x509: certificate", "certificate verify failed", "certificate verification failed", "unable to get local issuer certificate",
			"pkix path", "ssl certificate problem", "certificate has expired", "self-signed certificate in", "unable to verify the first cert",
		},
		remedy: editing("Check the name and the dates of the server's certificate. If the image lacks its CA, add that to {}.mounts with %s."),
	},
	{
		name: "protocol", remote: true,
		texts:  []string{"http response to https client", "wrong version number", "does not look like a tls handshake"},
		remedy: correcting("Correct the scheme, the host or the port %s: one end speaks TLS and the other does not."),
	},
	{
		name: finding.ExplainsCrowding, remote: true,
		texts: []string{
			"too many connections", "too many clients", "remaining connection slots", "max number of clients reached",
			"worker_connections are not enough", "reached pm.max_children", "reached maxrequestworkers", "connection pool exhausted",
		},
		remedy: advise("Raise the server's limit of connections, or give its clients smaller pools or fewer replicas."),
	},
	{
		name: "credentials", remote: true,
		texts: []string{
			"authentication failed", "access denied for user", "wrongpass", "noauth authentication", "permission denied (publickey",
			"401 unauthorized", "403 forbidden", "status code 401", "status code 403", "status code: 401", "status code: 403",
			"returned error: 401", "returned error: 403", "error 401:", "error 403:", "401 client error", "403 client error",
			"invalidaccesskeyid", "signaturedoesnotmatch",
		},
		remedy: checkCredentials,
	},
	{
		name: "grant", remote: true,
		texts: []string{
			"permission denied for table", "permission denied for relation", "permission denied for schema", "permission denied for sequence",
			"permission denied for database", "permission denied for function", "permission denied for view", "command denied to user",
		},
		remedy: advise("The database's user lacks a privilege. Give it with GRANT, or connect as another user."),
	},
	{
		name: "privilege", texts: []string{"operation not permitted", "eperm:"},
		remedy: editing("Add the capability that it needs to {}.security.add, or change {}.user, with %s."),
	},
	{
		name: "permission", texts: []string{"permission denied", "eacces:"},
		remedy: grantAccess,
	},
	{
		name: "name", remote: true,
		texts: []string{
			"no such host", "name or service not known", "could not resolve host", "unknown host", "unknownhostexception", "bad address '",
			"failure in name resolution", "name does not resolve", "could not translate host name", "getaddrinfo enotfound", "eai_again",
			"host not found", "could not be resolved (",
		},
		remedy: resolveName,
	},
	{
		name: "refused", remote: true, texts: []string{"connection refused", "econnrefused", "couldn't connect to server"},
		remedy: reachServer,
	},
	{
		name: "unreachable", remote: true,
		texts: []string{
			"no route to host", "network is unreachable", "network unreachable", "host is unreachable", "ehostunreach", "enetunreach",
		},
		remedy: correcting("Check the address %s, and that spec.network and the Allows permit the connection."),
	},
	{
		name: "timeout", remote: true,
		texts: []string{
			"connection timed out", "connect timed out", "operation timed out", "download timed out", "etimedout", "i/o timeout",
			"nc: timed out", "timeout was reached", "timeout connecting to", "failed: timeout expired",
		},
		remedy: correcting("Check that the server is up, that an Allow permits the connection, and the address %s."),
	},
}
