import { it } from "@effect/vitest"
import { casesOf } from "../../support/seed.ts"
import { expectToPass, seedsFrom } from "../command.ts"

const FLAGS = ["--tables"]

/** The situations that the first few seeds reach. */
const COMMON = ["a reorg", "a rewind", "a backfill", "a node that goes down", "a live batch on quiet chains"]

/** The situations that some seed of the suite `slow` must reach. */
const RARER = [
  "a fork that returns",
  "a kill in mid-scan",
  "a release in mid-scan",
  "a reorg in mid-scan",
  "an outage in mid-scan",
  "an edit that rebuilds",
  "an edit that continues",
  "an operator's edit",
  "another first block",
  "a network that leaves",
  "a rollback of a release",
  "an older release that takes the table back",
  "two releases on one table",
  "two readers of one release",
  "a batch that another reader has overtaken",
  "a reader that is away",
  "a stall past pruning",
  "a stall past pruning and the live log",
  "a restore over the database",
  "a restore as a new generation",
  "a restore of a lost database",
  "a restore of the table too",
  "a restore that forgets a rewind",
  "a restore that forgets a fork",
  "a retraction from Feed.stream",
  "a reset from Feed.stream",
]

it("a table ends equal to the chains, and no insert meets a double", async () => {
  await expectToPass(FLAGS, casesOf(seedsFrom(3, 3), seedsFrom(6, 200)), [...COMMON, ...casesOf([], RARER)])
}, 1_800_000)

it("the same holds on a cluster", { tags: ["PostgreSQL"], timeout: 1_800_000 }, async () => {
  await expectToPass([...FLAGS, "--postgres"], casesOf([5], [2, 3, 4, 6, 8, 10, 11, 12]))
})
