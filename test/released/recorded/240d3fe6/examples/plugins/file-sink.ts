import { open } from "node:fs/promises"
import { isAbsolute } from "node:path"
import { Effect, Schema, Semaphore } from "effect"
import { Permanent, PluginRefused, SinkPlugin, Transient } from "blockwatcher/plugin"

/*
 * Appends one line of JSON for each delivery to a file, and succeeds only when the line is on the disk.
 *
 *   { "id": "archive", "module": "file", "config": { "path": "/var/lib/blockwatcher/matches.jsonl" } }
 *
 * A crash just after the write repeats the delivery, so readers must skip lines whose `id` they have seen.
 */

const Config = Schema.Struct({ path: Schema.NonEmptyString })

/** Errors that can go away without a config change, such as a full disk. */
const transientCodes = new Set(["ENOSPC", "EDQUOT", "EIO", "EMFILE", "ENFILE", "EBUSY", "EAGAIN", "ENOENT"])

const failure = (error: unknown) => {
  const { code, message } = error as NodeJS.ErrnoException
  return transientCodes.has(code ?? "") ? new Transient({ reason: message }) : new Permanent({ reason: message })
}

const append = (path: string, line: string): Effect.Effect<void, Transient | Permanent> =>
  Effect.acquireUseRelease(
    Effect.tryPromise({ try: () => open(path, "a+"), catch: failure }),
    (file) =>
      Effect.tryPromise({
        try: async () => {
          const { size } = await file.stat()
          const last = await file.read({ buffer: Buffer.alloc(1), position: Math.max(0, size - 1) })
          // A crash or a full disk can leave half a line, so start a new one.
          const torn = last.bytesRead === 1 && last.buffer[0] !== 0x0a
          await file.appendFile(torn ? `\n${line}` : line)
          await file.sync()
        },
        catch: failure,
      }),
    (file) => Effect.promise(() => file.close()),
  )

export default SinkPlugin.make({
  name: "file",
  durable: true,
  config: Config,
  make: Effect.fnUntraced(function* ({ path }) {
    // Validate as much as possible here, but create and write nothing.
    if (!isAbsolute(path)) return yield* new PluginRefused({ reason: `path must be absolute, not ${path}` })
    const lock = yield* Semaphore.make(1)
    return {
      timeoutMs: 10_000,
      // `body` is the event as JSON, the same bytes on every attempt.
      deliver: (_event, { id, body }) =>
        lock.withPermit(append(path, `{"id":${JSON.stringify(id)},"event":${body}}\n`)),
    }
  }),
})
