/* Writes a program with three mistakes in the config of each plugin, and checks what the compiler says about them. */
import { assert } from "vitest"

/** A correct config of each plugin, whose required keys come first. `required` is how many those are. */
const BUILT_IN: Readonly<Record<string, Example>> = {
  "evm-rpc": { define: "defineNetwork", required: 1, config: { chain_id: 1, url: "" } },
  "evm-mempool": { define: "defineNetwork", required: 1, config: { chain_id: 1, ws_url: "" } },
  "bitcoin-rpc": { define: "defineNetwork", required: 1, config: { chain: "bitcoin", urls: [""] } },
  "solana-rpc": { define: "defineNetwork", required: 0, config: { url: "", whole_blocks: true } },
  "http-json": { define: "defineNetwork", required: 1, config: { url: "", headers: { accept: "" } } },
  alertmanager: { define: "defineSink", required: 1, config: { urls: [""], headers: {} } },
  amqp: { define: "defineSink", required: 1, config: { urls: [""], exchange: "" } },
  discord: { define: "defineSink", required: 1, config: { url: "" } },
  email: { define: "defineSink", required: 3, config: { url: "", from: "", to: [""] } },
  kafka: { define: "defineSink", required: 2, config: { urls: [""], topic: "", tls: true } },
  log: { define: "defineSink", required: 0, config: { level: "info" } },
  nats: { define: "defineSink", required: 2, config: { urls: [""], subject: "", token: "" } },
  ntfy: { define: "defineSink", required: 1, config: { url: "", token: "" } },
  pagerduty: { define: "defineSink", required: 1, config: { routing_key: "", api_url: "" } },
  script: { define: "defineSink", required: 1, config: { path: "", args: [""] } },
  slack: { define: "defineSink", required: 0, config: { token: "", channel: "" } },
  teams: { define: "defineSink", required: 1, config: { url: "" } },
  telegram: { define: "defineSink", required: 2, config: { token: "", chat_id: "" } },
  webhook: { define: "defineSink", required: 0, config: { url: "", timeout_ms: 1 } },
}

interface Example {
  readonly define: "defineNetwork" | "defineSink"
  readonly required: number
  readonly config: Readonly<Record<string, unknown>>
}

const USER_PLUGINS = `
import { Effect, Schema } from "effect"
import { defineNetwork, defineSink } from "blockwatcher"
import { SinkPlugin, SourcePlugin } from "blockwatcher/plugin"
import { BlocksPlugin } from "blockwatcher/plugin/blocks"
import { DestinationPlugin } from "blockwatcher/plugin/destination"
import { EventsPlugin } from "blockwatcher/plugin/events"

declare const unwritten: never
const fields = { token: Schema.RedactedFromValue(Schema.String), limit: Schema.optionalKey(Schema.FiniteFromString) }
const named = { name: "mine", config: Schema.Struct(fields) }
const mySink = SinkPlugin.make({ ...named, make: async () => ({ timeoutMs: 1, deliver: async () => {} }) })
const myDestination = DestinationPlugin.make({ ...named, sensitive: [], make: () => Effect.never })
const mySource = SourcePlugin.make({ ...named, selector: Schema.Struct({}), describe: unwritten, make: () => Effect.never })
const myEvents = EventsPlugin.make({ ...named, event: Schema.Struct({}), make: () => Effect.never })
const myBlocks = BlocksPlugin.make(unwritten)
`

const OWN_CONFIG = { required: 1, config: { token: "", limit: "5" } }

const OF_USERS: Readonly<Record<string, Example>> = {
  mySink: { define: "defineSink", ...OWN_CONFIG },
  myDestination: { define: "defineSink", ...OWN_CONFIG },
  mySource: { define: "defineNetwork", ...OWN_CONFIG },
  myEvents: { define: "defineNetwork", ...OWN_CONFIG },
  myBlocks: { define: "defineNetwork", required: 1, config: { chain: "", url: "", confirmations: 1 } },
}

/** A call with a mistake. The error must be on the line of `key`, or name it. */
interface Mistake {
  readonly key: string
  readonly firstLine: number
  readonly lastLine: number
}

export interface MistakenProgram {
  readonly code: string
  /** Asserts that the compiler has reported each mistake, and nothing else. */
  readonly checkErrors: (output: string) => void
}

export const configMistakes = (builtIn: ReadonlyArray<string>): MistakenProgram => {
  const lines = USER_PLUGINS.split("\n")
  const mistakes: Array<Mistake> = []

  const addCall = (plugin: string, { define }: Example, config: object, mistakenKey?: string) => {
    const firstLine = lines.length + 1
    const members = Object.entries(config).map(([key, value]) => `  ${key}: ${JSON.stringify(value)},`)
    lines.push(`${define}({ id: "a", module: ${plugin}, config: {`, ...members, "} })")
    if (mistakenKey !== undefined) mistakes.push({ key: mistakenKey, firstLine, lastLine: lines.length })
  }

  const addCalls = (plugin: string, example: Example) => {
    const { config, required } = example
    const entries = Object.entries(config)
    addCall(plugin, example, config)
    addCall(plugin, example, { ...config, misspelt: 1 }, "misspelt")
    for (const [key, value] of entries) {
      addCall(plugin, example, { ...config, [key]: typeof value === "boolean" ? 5 : true }, key)
    }
    for (const [key] of entries.slice(0, required)) {
      addCall(plugin, example, Object.fromEntries(entries.filter(([other]) => other !== key)), key)
    }
  }

  assert.sameMembers([...builtIn], Object.keys(BUILT_IN))
  for (const [name, example] of Object.entries(BUILT_IN)) {
    const plugin = name.replace("-", "_")
    lines.push(`import ${plugin} from "blockwatcher/plugins/${name}"`)
    addCalls(plugin, example)
  }
  for (const [plugin, example] of Object.entries(OF_USERS)) addCalls(plugin, example)

  const checkErrors = (output: string) => {
    const errors = Array.from(output.matchAll(/^\S+\((\d+),\d+\): error (.*)/gm), ([, line, text]) => ({
      line: Number(line),
      text: text!,
    }))
    for (const { key, firstLine, lastLine } of mistakes) {
      const call = lines.slice(firstLine - 1, lastLine).join("\n")
      const error = errors.find(({ line }) => line >= firstLine && line <= lastLine)
      assert.isDefined(error, `this compiles:\n${call}`)
      const pointsAtKey = lines[error.line - 1]!.startsWith(`  ${key}:`)
      assert.isTrue(pointsAtKey || error.text.includes(`'${key}'`), `${error.text}\n${call}`)
    }
    assert.lengthOf(errors, mistakes.length, output)
  }

  return { code: lines.join("\n"), checkErrors }
}
