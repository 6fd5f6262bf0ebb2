import { describe } from "@effect/vitest"
import { testHarms } from "./harms.ts"

describe("reconcile, on a ledger of matches", () => testHarms(false))
