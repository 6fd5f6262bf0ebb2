import { Effect } from "effect"
import type { DeliveryRow } from "../../../core/storage/storage.ts"
import type { Mutant } from "../mutants.ts"
import { backfill, forkAfterOutage, forkDeeply, forkWhileDown, playSteps, restoreBackup } from "./rounds.ts"
import { SHORT_JOURNAL } from "./setup.ts"

const WAS_WAITING = "ON deliveries WHEN old.state = 'unconfirmed'"

const oneBlockEarly: Mutant = {
  name: "a match is released one block early",
  script: playSteps([forkDeeply, forkDeeply]),
  shows: /got a match of the unconfirmed block \d+, at head/,
  storage: ({ releaseConfirmed }) => ({
    releaseConfirmed: (owner, page) => releaseConfirmed(owner, { ...page, upTo: page.upTo + 1 }),
  }),
}

const unchecked: Mutant = {
  name: "a match is released by the head's number, without the source's check of the chain",
  script: playSteps([forkDeeply, forkDeeply]),
  shows: /got a match of the unconfirmed block \d+, which is orphaned/,
  run: (run) => ({ ...run, head: (head) => Effect.andThen(run.head(head), run.confirm!({ latest: head.primary })) }),
}

const oldSeq: Mutant = {
  name: "a released delivery keeps its old seq",
  script: playSteps([forkDeeply, backfill]),
  shows: /^after-9: lost:|does not become quiet: it owes/,
  trigger: `AFTER UPDATE OF seq ${WAS_WAITING} BEGIN UPDATE deliveries SET seq = old.seq WHERE seq = new.seq; END`,
  storage: ({ releaseConfirmed, undelivered }) => ({
    releaseConfirmed: Effect.fnUntraced(function* (owner, page) {
      const backlog = undelivered(owner.network, page.recipient, { afterSeq: 0, limit: 10_000 })
      const before = new Set((yield* backlog).map(({ seq }) => seq))
      yield* releaseConfirmed(owner, page)
      return (yield* backlog).filter(({ seq }) => !before.has(seq))
    }),
  }),
}

const notCancelled: Mutant = {
  name: "a rollback does not cancel what waits",
  script: playSteps([forkDeeply, forkDeeply]),
  shows: unchecked.shows,
  trigger: `BEFORE UPDATE OF state ${WAS_WAITING} AND new.state = 'cancelled' BEGIN SELECT RAISE(IGNORE); END`,
}

const needlesslyRetracted: Mutant = {
  name: "a rollback retracts what has only waited",
  script: playSteps([forkDeeply]),
  shows: /got a retraction from block \d+, which was never confirmed/,
  trigger: `AFTER INSERT ON deliveries WHEN new.state = 'unconfirmed'
    BEGIN UPDATE deliveries SET attempts = 1 WHERE seq = new.seq; END`,
}

const prunedWhileWaiting: Mutant = {
  name: "pruning ignores what waits",
  script: playSteps([forkDeeply, forkWhileDown]),
  shows: /^finalized: got a match of the unconfirmed block \d+, which is orphaned/,
  trigger: `AFTER INSERT ON anchors BEGIN DELETE FROM anchors WHERE primary_pos < new.primary_pos - ${SHORT_JOURNAL}; END`,
}

const shortJournal: Mutant = {
  name: "the journal does not grow by the longest wait",
  script: playSteps([forkAfterOutage]),
  shows: /^finalized: lost:|^after-3: lost:/,
  storage: ({ prune }) => ({
    prune: (owner, input) => prune(owner, { ...input, journalDepth: SHORT_JOURNAL, keepFrom: Infinity }),
  }),
}

const notMarked: Mutant = {
  name: "a restore does not mark what waits",
  script: playSteps([restoreBackup("new-generation")]),
  shows: /not canonical|is held$/,
  trigger: `BEFORE UPDATE OF attempts ${WAS_WAITING} AND new.state = 'unconfirmed' BEGIN SELECT RAISE(IGNORE); END`,
}

const splitEmission: Mutant = {
  name: "a release splits an emission",
  script: playSteps([forkDeeply, forkDeeply]),
  shows: /: burst .* came with /,
  storage: ({ releaseConfirmed }) => ({
    releaseConfirmed: (owner, page) =>
      Effect.map(releaseConfirmed(owner, page), (rows) =>
        rows.map((row, i): DeliveryRow => (i === 0 ? { ...row, digest: null } : row)),
      ),
  }),
}

export const CONFIRMATION_MUTANTS: ReadonlyArray<Mutant> = [
  oneBlockEarly,
  unchecked,
  oldSeq,
  notCancelled,
  needlesslyRetracted,
  prunedWhileWaiting,
  shortJournal,
  notMarked,
  splitEmission,
].map((mutant) => Object.assign(mutant, { needsConfirmations: true }))
