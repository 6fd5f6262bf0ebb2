import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { renderer } from "./templates.ts"

const doubling = (times: string) =>
  `{% set n = namespace(s="ab") %}{% for i in range(${times}) %}{% set n.s = n.s ~ n.s %}{% endfor %}{{ n.s | length }}`

const sinkWith = (body_template: string) => ({
  id: "s",
  module: "webhook",
  config: { url: "http://127.0.0.1/unused", body_template },
})

const startWith = (source: string, path?: string, plugin = webhook) =>
  startRuntime({ plugins: [plugin], resources: { sinks: [sinkWith(source)] }, ...(path ? { path } : {}) })

describe("a template that explodes", () => {
  it.live.each([
    ["doubling", doubling("40"), "too much memory"],
    ["a constant product", "{{ 'a' * 2000000000 }}", "too much memory"],
    ["a product beyond the engine", "{{ id * 100000000 }}", "value of gigabytes"],
    ["a large body", "{{ id * 300000 }}", "larger than 16 MiB"],
    ["nested loops", "{% for a in range(9999) %}{% for b in range(9999) %}{% endfor %}{% endfor %}", "5000000 steps"],
    ["a range", "{{ range(10 ** 9) | join }}", "more than 100000 numbers"],
    ["recursion", "{% macro f() %}{{ f() }}{% endmacro %}{{ f() }}", "recursion limit"],
    ["filters whose rewrite grows", `{{ [1]${" | sort".repeat(30)} }}`, "too much memory"],
    [
      "a branch for resets",
      `{% if type == "reset" %}{{ 'a\nb' | indent(2000000000) }}{% endif %}`,
      "it needs too much",
    ],
    ["its own size", "a".repeat(65_537), "at most 65536"],
  ])("by %s is refused when it is saved", ([, source, says]) =>
    Effect.gen(function* () {
      const resources = resourcesOf(yield* startRuntime({ plugins: [webhook] }))
      assert.include((yield* Effect.flip(resources.putSink(sinkWith(source!)))).message, says!)
      assert.isEmpty(yield* resources.sinks)
    }),
  )

  it.live("is refused in resources too, unless it is stored", () =>
    Effect.gen(function* () {
      assert.include((yield* Effect.flip(startWith(doubling("40")))).message, "too much memory")
      assert.include((yield* Effect.flip(startWith("a".repeat(70_000)))).message, "at most 65536")

      const path = yield* databaseFile
      const lenient = { ...webhook, make: () => Effect.succeed({ timeoutMs: 1_000, deliver: () => Effect.void }) }
      yield* Effect.scoped(startWith(doubling("40"), path, lenient))
      const [stored] = yield* resourcesOf(yield* startRuntime({ path, plugins: [webhook] })).sinks
      assert.isNull(stored!.error)
    }),
  )

  it.live.each([
    { source: doubling("(a or 1) | int"), a: "40", says: "too much memory" },
    { source: "{{ ([0] * ((a or 1) | int)) | select | list }}", a: "1000000000", says: "too much time" },
  ])("only on real data fails that message with $says, while others render", ({ source, a, says }) =>
    Effect.gen(function* () {
      const [render, other] = [yield* renderer(source), yield* renderer("{{ a }}")]
      const [failure, body] = yield* Effect.all([Effect.flip(render({ a })), other({ a })], { concurrency: 2 })
      assert.deepStrictEqual([failure._tag, body], ["Permanent", a])
      assert.include(failure.reason, says)
      assert.isNotEmpty(yield* render({ a: "2" }))
    }),
  )
})
