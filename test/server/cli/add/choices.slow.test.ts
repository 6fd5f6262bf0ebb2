import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Severity } from "../../../../core/model/message.ts"
import { floods, isNoisy } from "../../../../core/alarms/presets/offers/noise.ts"
import { ACCOUNT } from "../../../support/anvil.ts"
import { startProject } from "./project.ts"

describe("add", () => {
  it.live("takes the presets that report strangers only by name, and keeps their files", () =>
    Effect.gen(function* () {
      const { token, add, files } = yield* startProject()
      const text = yield* add(`${token} --yes`)
      for (const preset of ["unlimited-approval", "failed-calls"]) {
        assert.match(text, new RegExp(`Not watched.*--preset NAME(\\n .*)*\\n +${preset} is left out: `))
        assert.isEmpty(files(preset))
      }
      assert.match(text, /Watched[^]*critical +Owner of USD changed[^]*about [\d,]+ calls a day/)
      yield* add(`${token} --preset failed-calls`)
      yield* add(`${token} --preset unlimited-approval`)
      const written = files("monitors")
      assert.notInclude(yield* add(`${token} --yes`), "is left out")
      assert.deepStrictEqual(files("monitors"), written)
      yield* add(`${ACCOUNT} --yes`)
      assert.lengthOf(files("failed-calls"), 1)
      assert.lengthOf(files("unlimited-approval"), 3)
    }),
  )

  it.live("takes an address as Safe copies it, unless that names another chain", () =>
    Effect.gen(function* () {
      const { token, add, files } = yield* startProject(1)
      const trusting = `--preset funds-leaving --set trusted=base:${ACCOUNT}`
      assert.include(yield* add(`https://app.safe.global/home?safe=gno:${token} --yes`, 1), "names another chain")
      assert.include(yield* add(`eth:${token} ${trusting}`, 1), "names another chain")
      assert.include(yield* add(`nosuch:${token} --yes`, 1), "leave it out")
      const text = yield* add(`https://basescan.org/address/${token} --preset owner-changed`, 1)
      assert.include(text, 'basescan.org names another chain than the network "n" reads')
      assert.isEmpty(files("monitors"))
      yield* add(`https://etherscan.io/address/${token} --preset owner-changed`)
      assert.include(yield* add(`eth:${token} --preset owner-changed`), "already in")
    }),
  )

  it("judges a short period by its rate if the node served no longer one", () => {
    const floodsWith = (severity: Severity, length: number, to: number, isCut: boolean) =>
      floods(severity, { to, times: Array.from({ length }, (_, i) => (i * to) / length), ...(isCut && { from: 0 }) })
    assert.isTrue(floodsWith("info", 5, 25_000, true))
    assert.isTrue(floodsWith("warning", 10, 1_200_000, true))
    assert.isFalse(floodsWith("warning", 4, 1_200_000, true))
    assert.isFalse(floodsWith("critical", 5, 25_000, true))
    assert.isFalse(floodsWith("info", 5, 25_000, false))
  })

  const [MINUTE, HOUR, WEEK] = [60_000, 3_600_000, 604_800_000]
  it.each([
    ["three changes on a new chain", "warning", 3, 3_000, 10_000, "quiet"],
    ["the roles of a deployment", "critical", 40, 1_000, MINUTE, "quiet"],
    ["an incident a week ago", "warning", 100, MINUTE, WEEK, "quiet"],
    ["an alarm twice a day", "critical", 14, 12 * HOUR, WEEK, "noisy"],
    ["a warning every four hours", "warning", 42, 4 * HOUR, WEEK, "flood"],
    ["an alarm every ten minutes", "critical", 60, 10 * MINUTE, 10 * HOUR, "flood"],
  ] as const)("judges %s", (_, severity, length, apart, to, expected) => {
    const firings = { to, times: Array.from({ length }, (__, i) => i * apart) }
    assert.strictEqual(floods(severity, firings) ? "flood" : isNoisy(severity, firings) ? "noisy" : "quiet", expected)
  })
})
