import { type ChangeType, type ResourceChange, Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { subscribe } from "../run.ts"
import { ResourceKindType } from "./resource-kind.ts"

const ChangeTypeType = builder.enumType("ChangeType", {
  description: "What has changed about a resource.",
  values: {
    PUT: { description: "It is new, or its definition has changed. For a list: its values." },
    DELETED: { description: "It is deleted, or a silence has expired." },
    STATE: { description: "The `state` of a network or sink." },
    PROBLEM: { description: "The `error` or `warning` of a network, sink or monitor has come, changed or gone." },
  } as const satisfies Record<ChangeType, { description: string }>,
})

const Change = builder.objectRef<ResourceChange>("Change").implement({
  description: "A change of a resource. Query the resource to see how it is now.",
  fields: (t) => ({
    kind: t.expose("kind", { type: ResourceKindType, description: "The kind of the resource." }),
    resource: t.exposeID("id", { description: "The id of the resource." }),
    what: t.expose("what", { type: ChangeTypeType, description: "What has changed." }),
  }),
})

builder.subscriptionField("changes", (t) =>
  t.field({
    type: [Change],
    description:
      "Changes of definitions, states and problems on all servers, in batches of up to 100. The first batch is empty: " +
      "query after it to miss nothing. Changes are coalesced over a second, and longer for a slow reader.",
    subscribe: (_, __, context) =>
      subscribe(
        context,
        Resources.use((resources) => resources.watchChanges),
      ),
    resolve: (changes) => changes,
  }),
)
