import type { Hold, Released } from "../../../core/model/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { arg, mutation } from "../mutation.ts"
import { run } from "../run.ts"

const HoldCauseType = builder.enumType("HoldCause", {
  description: "Why a hold has begun.",
  values: {
    TABLES_REPLACED: {
      value: "tables_replaced",
      description: "The runtime's tables are not the ones that it last used, as after pg_restore.",
    },
    EVENT_STORE_REPLACED: { value: "event_store_replaced", description: "The same, for the tables of an event store." },
    LEFT_OPEN: {
      value: "left_open",
      description: "The database was unused for over 15 minutes without a clean stop: an old copy, or a long crash.",
    },
    RESTORED: { value: "restored", description: "A restore has started a new generation." },
    COMMITS_LOST: { value: "commits_lost", description: "A failover has lost commits." },
    NEW_DATABASE: { value: "new_database", description: "The database is new, and a network has a ledger." },
  } as const,
})

const HoldType = builder.objectRef<Hold>("Hold").implement({
  description: "What waits for an operator because the database is in doubt. It is also the fault `on_hold`.",
  fields: (t) => ({
    cause: t.expose("cause", { type: HoldCauseType, description: "The cause to deal with first." }),
    since: t.expose("since", { type: "DateTime", description: "When it began." }),
    missingSince: t.expose("missingSince", {
      type: "DateTime",
      nullable: true,
      description: "Since when records may be missing, if that is known.",
    }),
    payouts: t.exposeBoolean("payouts", {
      description: "Whether payouts wait: emitted events, and the actions that make changing calls.",
    }),
    networks: t.exposeIDList("networks", { description: "The networks that wait." }),
    text: t.exposeString("text", { description: "What waits, and why." }),
    steps: t.exposeStringList("steps", { description: "What to do, in order." }),
  }),
})

const ReleasedType = builder.objectRef<Released>("Released").implement({
  description: "The result of `releaseHold`.",
  fields: (t) => ({
    released: t.exposeBoolean("released", { description: "False if nothing was waiting for this release." }),
    hold: t.expose("hold", { type: HoldType, nullable: true, description: "What is still on hold." }),
    steps: t.exposeStringList("steps", {
      description: "What is left to do. After a restore, the ledgers must be checked even if nothing is on hold.",
    }),
  }),
})

builder.queryField("hold", (t) =>
  t.field({
    type: HoldType,
    nullable: true,
    description: "What waits because the database is in doubt, as after a restore. Null if nothing does.",
    resolve: (_, __, context) =>
      run(
        context,
        Resources.use((resources) => resources.hold),
      ),
  }),
)

mutation("releaseHold", {
  scope: "admin",
  type: ReleasedType,
  description:
    "Ends the hold. This is your statement that the books are right, and it is kept in the audit log. " +
    "CONFLICT if the database may be an old copy, unless `nothingLost` is set. After a restore or failover, also " +
    "CONFLICT until the networks have rescanned, and the earlier deliveries to actions are decided.",
  args: {
    reading: arg.boolean({
      required: false,
      defaultValue: false,
      description: "After a restore, lets only the networks go on, so that they can rescan while payouts still wait.",
    }),
    nothingLost: arg.boolean({
      required: false,
      defaultValue: false,
      description: "States that the database has all the data that it last had, as after a crash or a planned move.",
    }),
  },
  resolve: ({ reading, nothingLost }) =>
    Resources.use((resources) =>
      resources.releaseHold({ reading: reading ?? false, nothingLost: nothingLost ?? false }),
    ),
})
