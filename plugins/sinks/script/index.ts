import { Config, Effect } from "effect"
import type { Delivery, DeliveryError, Input } from "../../../core/plugin/index.ts"
import {
  excerpt,
  fieldProblems,
  Permanent,
  PluginRefused,
  resolveField,
  secretsOf,
  SinkPlugin,
  Transient,
} from "../../../core/plugin/index.ts"
import { ScriptConfig as Settings } from "./config.ts"
import { locate, ScriptsDirectory } from "./directory.ts"
import { run, type RunEnd } from "./process.ts"

export { ScriptsDirectory }

/** `EX_DATAERR` of sysexits.h: the script will never accept this event. */
const REFUSED = 65

const EXCERPT_LENGTH = 200

/** Extra time on top of `timeout_ms`, for locating the script and reading its last output. */
const MARGIN_MS = 1_000

const DEFAULT_PATH = "/usr/local/bin:/usr/bin:/bin"

/** Classifies how a run ended: null for success, otherwise the delivery error. */
const outcomeOf = (path: string, timeoutMs: number, end: RunEnd, output: string): DeliveryError | null => {
  const explain = (what: string) => `script ${path}: ${what}${output === "" ? "" : `: ${output}`}`
  switch (end.kind) {
    case "exited": {
      if (end.code === 0) return null
      const reason = explain(`exit code ${end.code}`)
      return end.code === REFUSED ? new Permanent({ reason }) : new Transient({ reason })
    }
    case "signalled":
      return new Transient({ reason: explain(`ended by ${end.signal}`) })
    case "timed-out":
      return new Transient({ reason: explain(`killed, it had not ended within ${timeoutMs} ms`) })
    case "not-started":
      return new Transient({
        reason: explain(`could not be started (${end.code}); does it begin with #! and a program?`),
      })
  }
}

const resolveVariables = Effect.fnUntraced(function* (variables: Settings["env"]) {
  const fields = yield* Effect.forEach(Object.entries(variables), ([name, value]) =>
    resolveField(`env.${name}`, value, (secret) =>
      secret.includes("\0") ? "a variable may not hold the character NUL" : null,
    ).pipe(Effect.map((field) => ({ name, field }))),
  )
  const problems = fieldProblems(fields.map(({ field }) => field))
  const values = fields.flatMap(({ name, field }) =>
    "value" in field ? [{ name, value: field.value, isSecret: field.isSecret }] : [],
  )
  const env = Object.fromEntries(values.map(({ name, value }) => [name, value]))
  const secrets = values.flatMap(({ value, isSecret }) => (isSecret ? [value] : []))
  return { problems, env, hidden: secretsOf({ values: env, secrets }) }
})

/** The `config` of a sink whose module is `script`, as a program writes it. */
export type ScriptConfig = Input<typeof Settings.Encoded>

/**
 * Runs an executable file for each event, with the canonical JSON as one line on stdin. Exit code 0 means delivered,
 * and 65 is a permanent failure. Any other exit, or a timeout, is retried.
 *
 * The script gets PATH, the config's `env`, BLOCKWATCHER_DELIVERY_ID (the same on every attempt) and, for a manual
 * replay, BLOCKWATCHER_ATTEMPT. Its stdout is discarded, and the end of its stderr is added to a failure's reason.
 * Processes that remain in its group are killed.
 */
export default SinkPlugin.make({
  name: "script",
  config: Settings,
  sensitive: ["env.*"],
  masksSecrets: true,
  make: Effect.fn("script.make")(function* (config) {
    const scripts = yield* ScriptsDirectory
    const { problems, env, hidden } = yield* resolveVariables(config.env)
    const place =
      scripts === null
        ? [
            {
              path: "",
              message: "script sinks are off; set BLOCKWATCHER_SCRIPTS_DIR to the directory that holds the scripts",
            },
          ]
        : yield* locate(scripts, config.path).pipe(
            Effect.match({ onFailure: (message) => [{ path: "path", message }], onSuccess: () => [] }),
          )
    if (scripts === null || place.length > 0 || problems.length > 0) {
      return yield* PluginRefused.of([...place, ...problems])
    }
    const PATH = yield* Config.String("PATH").pipe(
      Config.withDefault(DEFAULT_PATH),
      Effect.mapError((cause) => new PluginRefused({ reason: `PATH cannot be read: ${cause.message}`, cause })),
    )

    const deliver = Effect.fnUntraced(function* (_event: unknown, delivery: Delivery) {
      // A symbolic link may have changed since the sink was built.
      const { file, directory } = yield* locate(scripts, config.path).pipe(
        Effect.mapError((problem) => new Transient({ reason: `script: ${problem}` })),
      )
      const end = yield* run({
        file,
        args: config.args,
        directory,
        env: {
          PATH,
          ...env,
          BLOCKWATCHER_DELIVERY_ID: delivery.id,
          ...(delivery.nonce === null ? {} : { BLOCKWATCHER_ATTEMPT: delivery.nonce }),
        },
        input: `${delivery.body}\n`,
        timeoutMs: config.timeout_ms,
      })
      const output =
        end.kind === "not-started" ? "" : excerpt(end.stderr, { secrets: hidden, limit: EXCERPT_LENGTH, keep: "end" })
      const failure = outcomeOf(config.path, config.timeout_ms, end, output)
      if (failure !== null) return yield* failure
    })

    return { timeoutMs: config.timeout_ms + MARGIN_MS, deliver, reset: deliver }
  }),
})
