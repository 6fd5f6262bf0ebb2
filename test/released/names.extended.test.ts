import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { NAMES } from "./names.ts"
import { recorded } from "./releases.ts"
import { missing } from "./shapes.ts"

const root = join(import.meta.dirname, "../..")

/** The names that are gone, by kind. Add one only together with its gain and its upgrade step in CHANGELOG.md. */
const REMOVED: Readonly<Record<string, ReadonlyArray<string>>> = {
  exports: [
    "blockwatcher: EventStore.joinRuns",
    "blockwatcher: EventStoreOptions.joinRuns",
    // The members of `Storage` are internal. These two were recorded because the manual has the same words elsewhere.
    "blockwatcher: Storage.debts",
    "blockwatcher: Storage.mint",
  ],
}

it.live.each(Object.entries(NAMES))("the names that the manual of 0.13.0 shows still exist: %s", ([kind, namesOf]) =>
  Effect.gen(function* () {
    const shown = readFileSync(recorded("0.13.0", `names/${kind}.txt`), "utf8").trim()
    assert.deepStrictEqual(missing(shown.split("\n"), yield* namesOf(root)), REMOVED[kind] ?? [])
  }),
)
