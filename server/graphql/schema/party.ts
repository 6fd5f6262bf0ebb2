import type { Party } from "../../../core/plugin/for-server.ts"
import { builder } from "../builder.ts"

const ObeyedType = builder.enumType("Obeyed", {
  description: "Whom an address obeys that has no address of its own.",
  values: {
    KEY: { value: "key", description: "Its own private key." },
    VOTES: { value: "votes", description: "Voters." },
    ANYBODY: { value: "anybody", description: "Anybody, as a Safe that is not set up does." },
  } as const,
})

const PowerType = builder.objectRef<Party["powers"][number]>("Power").implement({
  description: "A role whose holder can act on an address alone.",
  fields: (t) => ({
    holder: t.exposeString("holder", { description: "The holder's address. It is unknown if no party has it." }),
    role: t.exposeString("role", { description: "The role, such as `owner`." }),
    delay: t.exposeFloat("delay", { nullable: true, description: "The seconds that its calls wait. Null if unknown." }),
  }),
})

export const PartyType = builder.objectRef<Party & { readonly name: string | null }>("Party").implement({
  description: "A watched address, or one that controls it, directly or through others.",
  fields: (t) => ({
    address: t.exposeString("address", { description: "Its address." }),
    name: t.exposeString("name", { nullable: true, description: "What messages call it." }),
    noun: t.exposeString("noun", { description: "What it is, such as `Safe`." }),
    rule: t.exposeString("rule", { nullable: true, description: "What it takes to make it act, in words." }),
    obeys: t.expose("obeys", { type: ObeyedType, nullable: true, description: "Whom else it obeys." }),
    signers: t.exposeStringList("signers", { description: "The owners of a multisig." }),
    threshold: t.exposeInt("threshold", { nullable: true, description: "How many signers must agree, if known." }),
    powers: t.expose("powers", { type: [PowerType], description: "Who can act on it alone." }),
    mayObeyOthers: t.exposeBoolean("mayObeyOthers", {
      description:
        "Whether it may also obey somebody who was not found. That is so unless its standard is known whole.",
    }),
  }),
})
