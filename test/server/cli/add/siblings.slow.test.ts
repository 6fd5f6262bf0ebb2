import { rmSync, writeFileSync } from "node:fs"
import { resolve } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { startProject } from "./project.ts"

it.live("add gives a Safe no two monitors for one payment", () =>
  Effect.gen(function* () {
    const { contracts, cwd, add, files } = yield* startProject()
    const deposits = `${yield* Effect.promise(() => contracts.safe("1.4.1"))} --preset deposits`
    yield* add(deposits)
    const before = files()
    assert.match(yield* add(`${deposits} --set depth=any`, 1), /deposits-from-contracts a second time; delete that/)
    assert.deepStrictEqual(files(), before)

    // As an earlier release wrote them: without an origin, and without the monitor of SafeReceived.
    rmSync(resolve(cwd, files("from-contracts")[0]!.path))
    const { path, text } = files("deposits-coin")[0]!
    for (const depth of ["any", "transaction"]) {
      writeFileSync(
        resolve(cwd, path),
        text.replaceAll(/^#.*\n/gm, "").replace("depth: transaction", `depth: ${depth}`),
      )
      yield* add(deposits)
      assert.lengthOf(files("from-contracts"), depth === "any" ? 0 : 1)
    }
  }),
)

it.live("add leaves no change to a monitor of events that the user has disabled", () =>
  Effect.gen(function* () {
    const { contracts, cwd, add, files } = yield* startProject()
    const owner = `${yield* Effect.promise(() => contracts.token())} --preset owner-changed`
    yield* add(owner)
    assert.include(files("silently")[0]!.text, "!announced.")
    const { path, text } = files("owner-changed.yaml")[0]!
    writeFileSync(resolve(cwd, path), `${text}enabled: false\n`)
    yield* add(owner)
    assert.notInclude(files("silently")[0]!.text, "!announced.")
  }),
)
