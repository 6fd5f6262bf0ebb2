import { Effect } from "effect"
import { freePort } from "../free-port.ts"
import { launchProgram, temporaryFolder, writeFiles } from "../process.ts"
import { programPath } from "../programs.ts"
import { waitFor } from "../wait.ts"

export const NTFY_TOKEN = "tk_7hq2mv9x4c8n1b5z3w6k0r2d8f4gs"
export const NTFY_TOPIC = "alerts-x7Kq2mVp9"
/** Of the user `sender`. */
export const NTFY_PASSWORD = "pass-8Zt3kQ9w"
const PASSWORD_HASH = "$2a$10$kx7nieohOb3dyLueDXXW2.HG6YjH68YOTAG8HGnecqGNPDoFm.ywi"

export interface Notification {
  readonly id: string
  readonly sequence_id?: string
  readonly title: string
  readonly message: string
  readonly priority?: number
  readonly tags?: ReadonlyArray<string>
  readonly click?: string
  readonly actions?: ReadonlyArray<{ readonly label: string; readonly url: string }>
  readonly content_type?: string
  readonly attachment?: unknown
}

/**
 * Starts a real ntfy. Anyone may read its one topic, and the user `sender` may only write to it. `settings` are those of
 * its server.yml, and `config` is that of a sink that sends to it.
 */
export const startNtfy = Effect.fnUntraced(function* (settings: Readonly<Record<string, unknown>> = {}) {
  const program = programPath("ntfy")
  const folder = yield* temporaryFolder
  const address = `127.0.0.1:${yield* Effect.promise(freePort)}`
  const origin = `http://${address}`
  yield* writeFiles(folder, {
    "server.yml": {
      "listen-http": address,
      "auth-file": "users.db",
      "auth-default-access": "deny-all",
      "auth-users": [`sender:${PASSWORD_HASH}:user`],
      "auth-access": [`sender:${NTFY_TOPIC}:write-only`, `*:${NTFY_TOPIC}:read-only`],
      "auth-tokens": [`sender:${NTFY_TOKEN}`],
      // Reading counts as a request too.
      "visitor-request-limit-burst": 100_000,
      ...settings,
    },
  })
  const server = yield* launchProgram([program, "serve", "--config", "server.yml"], { cwd: folder, env: {} })
  yield* waitFor(
    "ntfy answers",
    Effect.isSuccess(Effect.tryPromise(() => fetch(`${origin}/v1/health`).then((answer) => answer.text()))),
    (isUp) => isUp || server.hasEnded(),
  )
  if (server.hasEnded()) return yield* Effect.die(new Error(`ntfy ended: ${server.output.stderr}`))
  /** All that was published, in order. */
  const published = Effect.promise(async () => {
    const lines = await (await fetch(`${origin}/${NTFY_TOPIC}/json?poll=1`)).text()
    return lines.split("\n").flatMap((line) => (line === "" ? [] : [JSON.parse(line) as Notification]))
  })
  /** What a client shows: the latest of each sequence. */
  const shown = Effect.map(published, (all) => [
    ...new Map(all.map((one) => [one.sequence_id ?? one.id, one])).values(),
  ])
  return { server, origin, published, shown, config: { url: `${origin}/${NTFY_TOPIC}`, token: NTFY_TOKEN } }
})
