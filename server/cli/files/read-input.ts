import { open } from "node:fs/promises"
import { Effect } from "effect"
import { decodeText, notUtf8 } from "../../../core/base/for-server.ts"
import { MAX_DEFINITION_BYTES, tooLarge } from "../../../core/model/for-server.ts"
import { CommandFailed, failed } from "../client/command-failed.ts"

const CHUNK_BYTES = 2 ** 16

interface InputOptions {
  /** Gets each chunk in turn, and returns why the file is refused, or null. */
  readonly check?: (chunk: Buffer) => string | null
  readonly maxBytes?: number
  readonly decode?: typeof decodeText
}

/**
 * Reads the text of a file that a command was given. The file may be a pipe, whose size nobody knows and which may never
 * end, so the limits apply while it is read. It never reads ahead, because a read that waits would keep the process alive.
 */
export const readInput = Effect.fnUntraced(function* (
  path: string,
  { check, maxBytes = MAX_DEFINITION_BYTES, decode = decodeText }: InputOptions = {},
) {
  const attempt = <A>(call: () => Promise<A>) =>
    Effect.tryPromise({
      try: call,
      catch: (cause) => {
        const { code, message } = cause as NodeJS.ErrnoException
        const reason = code === "ENOENT" ? `there is no file ${path}` : `${path} cannot be read: ${message}`
        return new CommandFailed({ cause, reason })
      },
    })
  const file = yield* Effect.acquireRelease(
    attempt(() => open(path)),
    // Closing waits for a read that was interrupted, which a silent pipe never answers.
    (opened) => Effect.sync(() => void opened.close().catch(() => {})),
    { interruptible: true },
  )
  const buffer = Buffer.alloc(CHUNK_BYTES)
  const chunks: Array<Buffer> = []
  for (let size = 0; ;) {
    const { bytesRead } = yield* attempt(() => file.read(buffer))
    if (bytesRead === 0) return decode(Buffer.concat(chunks)) ?? (yield* failed(`${path} ${notUtf8(path)}`))
    const chunk = Buffer.from(buffer.subarray(0, bytesRead))
    size += bytesRead
    const refusal = size > maxBytes ? tooLarge(maxBytes) : (check?.(chunk) ?? null)
    if (refusal !== null) return yield* failed(`${path} ${refusal}`)
    chunks.push(chunk)
  }
}, Effect.scoped)
