import { describe, it } from "@effect/vitest"
import { ISOLATION_LEVELS } from "../../../../core/actions/define/database-client.ts"
import { ledgers } from "./fixture.ts"
import { keyThroughClient } from "./keys.ts"
import { LIBRARIES, type Library } from "./libraries.ts"

const fixture = ledgers()

describe.each(Object.keys(LIBRARIES) as Array<Library>)("a key gives one event through %s", (library) => {
  it.live.each(ISOLATION_LEVELS)("at %s", (isolation) => keyThroughClient(fixture, library, isolation))
})
