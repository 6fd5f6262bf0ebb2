import type { AuditEntry, AuditPage } from "../../../core/definitions/for-server.ts"
import { AuditLog } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { defined, pageSize } from "../input.ts"
import { readPage } from "../run.ts"
import { needs } from "../scopes.ts"
import { NODES, PageInfoType } from "./page-info.ts"

const OUTCOMES = {
  SUCCEEDED: { description: "It was carried out." },
  REFUSED: { description: "It was refused, for its scope, its input or a conflict." },
  FAILED: { description: "It ended with an error, and may have done a part of its work." },
  UNKNOWN: { description: "It is still running, or its server stopped or did not answer." },
} as const

const AuditOutcomeType = builder.enumType("AuditOutcome", { description: "How an operation ended.", values: OUTCOMES })

const AuditEntryType = builder.objectRef<AuditEntry>("AuditEntry").implement({
  description: "A mutation, or the change of one resource. It holds no secrets.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Unique." }),
    time: t.expose("time", { type: "DateTime", description: "When it was asked for." }),
    actor: t.exposeString("actor", {
      description: "The caller's name, `seed files`, `the server`, or what an embedding program calls itself.",
    }),
    operation: t.exposeString("operation", { description: "The name of the mutation." }),
    kind: t.exposeString("kind", {
      nullable: true,
      description:
        "What `resource` is: a kind of resource such as `monitor`, or `deadLetter`, `action`, `actionDelivery` or `server`.",
    }),
    resource: t.exposeString("resource", { nullable: true, description: "The id of what it concerns." }),
    arguments: t.expose("arguments", {
      type: "JSON",
      description: "Its flags, numbers, times and names, the lengths of its lists, and the `seed` file.",
    }),
    before: t.expose("before", {
      type: "JSON",
      nullable: true,
      description:
        "The masked definition that it replaced or deleted. For a list, its `count`, and the `values` of a deleted one with up to 100.",
    }),
    after: t.expose("after", {
      type: "JSON",
      nullable: true,
      description:
        "The masked definition that it stored. Above 32 KiB, large parts are replaced by their size and hash. For a " +
        "list: `count`, `added` and `removed`; `addedValues` and `removedValues` if they are 100 or fewer together; and with " +
        "`afterHead`, the `heads` by network. For a mutation that returns a number: `count`.",
    }),
    outcome: t.expose("outcome", { type: AuditOutcomeType, description: "How it ended." }),
    error: t.exposeString("error", {
      nullable: true,
      description: "The error's code and meaning, without its message, which may quote secrets. Null after a success.",
    }),
  }),
})

const AuditEdgeType = builder.objectRef<AuditEntry>("AuditEdge").implement({
  description: "An entry with its place in the log.",
  fields: (t) => ({
    cursor: t.exposeString("cursor", { description: "Pass it as `before` to read the older entries." }),
    node: t.field({ type: AuditEntryType, description: "The entry.", resolve: (entry) => entry }),
  }),
})

const AuditConnectionType = builder.objectRef<AuditPage>("AuditConnection").implement({
  description: "A page of the audit log.",
  fields: (t) => ({
    edges: t.field({ type: [AuditEdgeType], description: "Oldest first.", resolve: ({ entries }) => entries }),
    nodes: t.field({ type: [AuditEntryType], description: NODES, resolve: ({ entries }) => entries }),
    pageInfo: t.field({
      type: PageInfoType,
      description: "While `hasPreviousPage` is true, pass `startCursor` as `before`.",
      resolve: ({ entries, hasOlder }) => ({
        hasNextPage: false,
        hasPreviousPage: hasOlder,
        startCursor: entries[0]?.cursor ?? null,
        endCursor: entries.at(-1)?.cursor ?? null,
      }),
    }),
  }),
})

builder.queryField("auditLog", (t) =>
  t.field({
    type: AuditConnectionType,
    description:
      "The newest entries of the audit log, of all servers. Every mutation gets one, even if it is refused, and none runs " +
      "unless its entry can be written. Requests without a valid token, or with the scope subscribe, get none.",
    extensions: needs("admin"),
    args: {
      last: t.arg.int({ required: false, defaultValue: 50, description: "1 to 1000. A page ends early at 8 MB." }),
      before: t.arg.string({ required: false, description: "The cursor of an entry." }),
      actor: t.arg.string({ required: false, description: "Only the entries of this actor." }),
      resource: t.arg.string({ required: false, description: "Only the entries about this id. Not with `actor`." }),
      changesOnly: t.arg.boolean({
        required: false,
        defaultValue: false,
        description: "Leaves out what was refused or only validated.",
      }),
    },
    resolve: (_, { last, ...others }, context) => {
      const request = { ...defined(others), last: pageSize(last, "last") }
      return readPage(
        context,
        AuditLog.use((log) => log.entries(request)),
      )
    },
  }),
)
