import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"
import { assert, it } from "@effect/vitest"
import { layerSqlite } from "blockwatcher"
import { Effect } from "effect"
import { temporaryFolder } from "../support/process.ts"
import { callData } from "../support/standard-contracts.ts"
import { idPart } from "../support/watch-harness.ts"
import { RECIPIENT as THIEF } from "./chain.ts"
import { type Controlled, NETWORK, startControlled, startOn } from "./controlled/steps.ts"
import { recorded } from "./releases.ts"
import { questionsTo } from "./watches/questions.ts"

const before: Controlled = JSON.parse(readFileSync(recorded("0.8.0", "controlled.json"), "utf8"))
const { controller, safe } = before.addresses

it.live("a watch of 0.8.0 reports the new acts of an unfamiliar controller, and none of its old ones", () =>
  Effect.gen(function* () {
    const path = join(yield* temporaryFolder, "released.db")
    writeFileSync(path, gunzipSync(readFileSync(recorded("0.8.0", "controlled.db.gz"))))
    const services = yield* startControlled(before.blocks)
    const program = yield* startOn(layerSqlite({ path }), services, before.addresses, "2026-01-03")
    const { levels, matches, untilInspected, untilMatch } = questionsTo(program, services)
    yield* untilInspected("2026-01-03")
    assert.include(yield* levels, before.levels)
    assert.deepStrictEqual(yield* matches, before.matches)

    const warnings = { "setOracle(address)": /setting-changed$/, "setSlack(uint256)": /control-changed-calls/ }
    for (const [setter, id] of Object.entries(warnings)) {
      const at = yield* services.execute(safe, controller, callData(setter, THIEF))
      const warning = yield* untilMatch(
        `${setter} is reported`,
        (match) => match.block === at && id.test(match.monitor),
      )
      assert.strictEqual(warning.severity, "WARNING")
    }

    const block = yield* services.execute(safe, controller, callData("transferOwnership(address)", THIEF))
    const ownerChanged = `${NETWORK}-${idPart(controller)}-owner-changed`
    const page = yield* untilMatch("the new owner is reported", ({ monitor }) => monitor === ownerChanged)
    assert.include(page, { block, severity: "CRITICAL" })
  }),
)
