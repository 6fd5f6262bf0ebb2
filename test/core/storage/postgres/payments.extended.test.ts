import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import type { PaymentDoubt } from "../../../../core/model/set-aside.ts"
import type { LedgerTerms } from "../../../../core/storage/operations/set-aside/screen.ts"
import { layerPostgres } from "../../../../core/storage/postgres/layer.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { nameIn } from "../../../support/postgres.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { waitFor } from "../../../support/wait.ts"
import { at, batch, lease, match } from "../builders.ts"

const postgres = postgresServer()

const NETWORKS = ["first", "second"]

/** Makes each commit wait before it stores its matches, until the table `go` has a row. */
const HOLD_COMMITS = `create table go (n integer);
  create function hold() returns trigger language plpgsql as $$
    begin while not exists (select from go) loop perform pg_sleep(0.01); end loop; return null; end $$;
  create trigger hold before insert on matches for each statement execute function hold()`

const WAITING = `select count(*)::integer as count from pg_stat_activity
  where datname = current_database() and wait_event in ('PgSleep', 'advisory')`

/** Commits one payment as the owner of a network. Its monitor and its list have the network's name. */
const commitPayment = (url: string, network: string, doubt?: PaymentDoubt) =>
  Effect.gen(function* () {
    const storage = yield* Storage
    const owner = yield* storage.claim(network, lease())
    yield* storage.begin(owner, at(0))
    const ledgers: LedgerTerms = {
      mayKeep: () => true,
      siblings: () => NETWORKS.filter((other) => other !== network),
      historyOf: () => [],
      monitorOf: () => ({ recipientLists: [network], ledgers: ["log"] }),
    }
    const payload = JSON.stringify({ id: network, monitor: network, network, payment_id: "paid", event: {} })
    const found = match(at(1), { id: network, monitor: network, payload, ...(doubt && { doubt }) })
    yield* storage.commitBatch(owner, batch([found], { ledgers }))
    return yield* storage.setAsidePayments({ paymentId: "paid" })
  }).pipe(Effect.provide(layerPostgres({ url }), { local: true }))

it.live("a payment that one network is crediting is not set aside by another at the same moment", () =>
  Effect.gen(function* () {
    const url = yield* postgres.database
    const execute = (statement: string) => Effect.promise(() => postgres.server.execute(nameIn(url), statement))
    const untilWaiting = (count: number) =>
      waitFor(`${count} commits wait`, execute(WAITING), ([row]) => row!["count"] === count)
    yield* Effect.provide(Effect.void, layerPostgres({ url }), { local: true })
    yield* execute(HOLD_COMMITS)

    const crediting = yield* Effect.forkChild(commitPayment(url, "first"))
    yield* untilWaiting(1)
    const doubt = {
      code: "list_change_unsure",
      isHit: true,
      recipientLists: ["second"],
      isAcrossNetworks: true,
    } as const
    const doubting = yield* Effect.forkChild(commitPayment(url, "second", doubt))
    yield* untilWaiting(2)
    yield* execute("insert into go values (1)")
    assert.deepStrictEqual(yield* Fiber.joinAll([crediting, doubting]), [[], []])
  }),
)
