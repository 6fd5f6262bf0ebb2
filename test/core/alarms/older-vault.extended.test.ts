import { assert, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { fundsLeaving } from "../../../plugins/sources/evm-rpc/presets/funds-leaving.ts"
import { DAY } from "../../support/constants.ts"
import { wait } from "../../support/wait.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"

it.live("a stored vault without a monitor of its total assets gains one at its next inspection", () =>
  Effect.gen(function* () {
    const harness = yield* startWatchHarness()
    const vault = yield* wait(() => harness.contracts.deploy("Vault", "address", harness.token))
    const { generate } = fundsLeaving
    // Version 0.5.0 generated the same monitors, except that one.
    const older = vi.spyOn(fundsLeaving, "generate").mockImplementation((...given) => {
      const drafts = generate(...given)
      return "problems" in drafts ? drafts : drafts.filter(({ id }) => !id.endsWith("-assets"))
    })
    yield* Effect.ensuring(
      harness.watch([vault], { "share-price-fell": false, "share-price-rose": false }),
      Effect.sync(() => older.mockRestore()),
    )
    const ids = Effect.map(harness.monitorsOf(vault), (all) => all.map(({ id }) => id))
    const before = yield* ids

    yield* harness.refreshAfter(DAY)
    yield* harness.told(/Now watched: its total assets/)
    const added = (yield* ids).filter((id) => !before.includes(id))
    assert.match(added.join(), /^[^,]+-funds-leaving-assets$/)
    assert.includeMembers(yield* ids, before)
    assert.isEmpty(harness.messages.filter(({ severity }) => severity !== "info"))
  }),
)
