import { it } from "@effect/vitest"
import { casesOf, isLong } from "../../../support/seed.ts"
import { expectToPass, seedsFrom } from "../../command.ts"

const FLAGS = ["--small", "--restores"]

/** Any twelve seeds in a row play each of these. */
const LOSSES = [
  "a backup of the runtime",
  "a copy of the runtime",
  "a copy of the one database",
  "a copy of the event store",
  "a backup, and a copy of the event store",
  "copies of both databases",
]

const ON_SQLITE = [...LOSSES, "a backup with the books", "a kill of over 15 minutes", "the steps of the manual"]

/** The situations that some seed of the suite `slow` must reach. */
const RARER = [
  "a kill of under 15 minutes",
  "a clean stop",
  "a rolling deploy",
  "a young copy, which the operator does not start",
  "a new request during a hold",
  "a repeated request during a hold",
  "a restart during a hold",
  "a bulk retry during a hold",
  "an early release of a copy",
  "an early release before the rescan",
  "an early release with parked deliveries",
  "newer addresses, with since",
  "newer addresses, without since",
  "pay is parked as restored",
  "pay is parked as records_lost",
  "a withdrawal that is missing, and is booked as paid",
  "a withdrawal that is reserved, and is booked as paid",
  "a withdrawal that is reserved, and is booked as rejected",
]

it("after an old copy or a restore, nothing is paid twice, and the printed steps end with exact balances", async () => {
  await expectToPass(FLAGS, casesOf(seedsFrom(1, 12), seedsFrom(13, 188)), [...ON_SQLITE, ...casesOf([], RARER)])
}, 1_800_000)

it.runIf(isLong)(
  "the same holds on a cluster, after pg_restore and failovers",
  { tags: ["PostgreSQL"], timeout: 3_600_000 },
  async () => {
    const failovers = ["a failover that loses nothing", "a failover that loses commits"]
    await expectToPass([...FLAGS, "--postgres"], [1, 2, 3, 4, 5, 6, 7, 8, 12], [...LOSSES, ...failovers])
  },
)
