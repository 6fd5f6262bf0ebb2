// After a V8 flag changes, Node cannot use the code cache of its built-in modules. So the largest are loaded first.
import "node:child_process"
import "node:crypto"
import "node:fs/promises"
import "node:http"
import "node:https"
import "node:perf_hooks"
import "node:readline"
import "node:stream/promises"
import "node:worker_threads"
import "node:zlib"
import { setFlagsFromString } from "node:v8"

// The process ends before optimised code has paid for its compilation.
setFlagsFromString("--no-maglev --no-turbofan")

// Compiles every function at once, so that the compile cache holds them all.
setFlagsFromString("--no-lazy")

// The command sets this flag. Programs with different flags would keep replacing each other's compile cache.
setFlagsFromString("--no-allocation-site-pretenuring")
