import type { Caller } from "../../access/caller.ts"
import { builder } from "../builder.ts"

const ScopeType = builder.enumType("Scope", {
  description: "What a caller may do. Each scope includes those below it, and a missing one is FORBIDDEN.",
  values: {
    SUBSCRIBE: { value: "subscribe", description: "Only the matches of some monitors, as for a public web page." },
    READ: { value: "read", description: "Query and subscribe to everything, and read metrics." },
    OPERATE: { value: "operate", description: "Also pause, replay, silence, change lists and try monitors." },
    ADMIN: { value: "admin", description: "Everything, such as defining resources." },
  } as const,
})

const CallerType = builder.objectRef<Caller>("Caller").implement({
  description: "Who sent a request.",
  fields: (t) => ({
    name: t.exposeString("name", { description: "The token's name; `anonymous` if the server asks for no token." }),
    scope: t.expose("scope", { type: ScopeType, description: "What the caller may do." }),
  }),
})

builder.queryField("me", (t) =>
  t.field({ type: CallerType, description: "Who sent this request.", resolve: (_, __, { caller }) => caller }),
)
