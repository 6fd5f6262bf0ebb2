import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect, type Schema } from "effect"
import { jsonSchemaOf, type Shape } from "../../core/plugin/config/json-schema.ts"
import type { EngineSettings } from "../../core/runtime/engine/settings.ts"
import type { RuntimeOptions } from "../../core/services/blockwatcher.ts"
import manifest from "../../package.json" with { type: "json" }
import { stalePages } from "../../tools/docs/pages.ts"
import { variables } from "../released/names.ts"

it("the manual has the flags of every command, the keys of every resource and built-in plugin, the presets, the faults and the metrics", async () => {
  assert.deepEqual([...(await stalePages()).keys()], [], "run npm run docs")
})

const keysIn = ({ properties = {}, anyOf = [], items, additionalProperties }: Shape): Array<string> => [
  ...Object.keys(properties),
  ...[...Object.values(properties), ...anyOf, items, additionalProperties].flatMap((one) => (one ? keysIn(one) : [])),
]

/** At every depth. */
const keysOf = (schema: Schema.Top) => keysIn(jsonSchemaOf(schema) as Shape)

/** A reference page, or with `page#Heading` its text from that heading to the next. */
const textAt = (place: string): string => {
  const [page, heading] = place.split("#")
  const text = readFileSync(new URL(`../../docs/reference/${page}.md`, import.meta.url), "utf8")
  return heading === undefined ? text : (text.split(/^##+ /m).find((part) => part.startsWith(`${heading}\n`)) ?? "")
}

/** A key counts if it is written as code, or set in an example. */
const assertNamed = (keys: ReadonlyArray<string>, ...places: ReadonlyArray<string>) => {
  const text = places.map(textAt).join("\n")
  const missing = keys.filter((key) => !new RegExp(`[\`.]${key}\`|(^ *|[\`"]|{ )${key}"?:`, "m").test(text))
  assert.isNotEmpty(keys)
  assert.isEmpty(missing, `describe ${[...new Set(missing)].join(", ")} in docs/reference: ${places.join(" or ")}`)
}

// These tables have links and defaults that no declaration has, so they are not generated.
describe("the written part of the manual names", () => {
  const sources = new URL("../../plugins/sources/", import.meta.url)
  const pages: Record<string, Array<string>> = {
    "evm-rpc": ["selectors", "state"],
    "evm-mempool": ["evm", "selectors", "state"],
    "bitcoin-rpc": ["bitcoin"],
    "solana-rpc": ["solana"],
  }

  it.each(readdirSync(sources))("every key of the selectors of %s", async (name) => {
    const { default: plugin } = await import(new URL(`${name}/index.ts`, sources).href)
    // Any source takes `{ list }`, which the page about lists explains.
    assertNamed(
      keysOf(plugin.selector).filter((key) => key !== "list"),
      ...(pages[name] ?? [name]),
    )
  })

  it.effect("every variable that the server reads", () =>
    Effect.gen(function* () {
      const asked = yield* variables(join(import.meta.dirname, "../.."))
      const startingWith = (prefix: string) => asked.filter((name) => name.startsWith(prefix))
      assertNamed(startingWith("BLOCKWATCHER_"), "keys#Environment variables")
      // One sentence covers the variants for traces alone.
      assertNamed(
        startingWith("OTEL_").map((name) => name.replace("OTLP_TRACES_", "OTLP_")),
        "metrics#Variables for traces",
      )
    }),
  )
})

describe("the TypeScript reference", () => {
  // The compiler keeps these two lists complete.
  const options: Record<keyof RuntimeOptions<never>, true> = {
    storage: true,
    resources: true,
    prune: true,
    seeds: true,
    plugins: true,
    pluginDirectories: true,
    reloadPlugins: true,
    actions: true,
    eventStore: true,
    service: true,
    retired: true,
    egress: true,
    cluster: true,
    publicUrl: true,
    startAfter: true,
    heartbeat: true,
    settings: true,
  }
  const settings: Record<keyof EngineSettings, true> = {
    journalDepth: true,
    feedRetention: true,
    drainTimeoutMs: true,
    actionConcurrency: true,
    actionRetentionMs: true,
    auditRetentionMs: true,
    unknownActionTimeoutMs: true,
  }

  it("has a row for each option and setting of the runtime, and for nothing else", () => {
    const rows = [...textAt("typescript#Options").matchAll(/^\| `(\w+)` \|/gm)].map(([, name]) => name)
    assert.sameMembers(rows, Object.keys({ ...options, ...settings }))
  })

  it("names every entry point of the package", () => {
    // Built-in plugins are listed by name, below their common prefix.
    const names = Object.keys(manifest.exports)
      .filter((path) => !path.slice(2).includes("."))
      .map((path) => path.replace("./plugins/", "").replace(/^\./, manifest.name))
    assertNamed(names, "typescript#Entry points")
  })

  it("installs the version of MikroORM that the package depends on", () => {
    assert.include(textAt("typescript#MikroORM"), `@mikro-orm/core@${manifest.dependencies["@mikro-orm/core"]}\n`)
  })
})
