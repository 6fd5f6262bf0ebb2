// Once a flag of V8 has changed, Node compiles its own modules anew. So the largest are loaded first.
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
