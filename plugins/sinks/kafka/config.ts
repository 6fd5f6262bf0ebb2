import { Schema } from "effect"
import { brokerFields } from "../../shared/broker/plugin.ts"

export const MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] as const
export type Mechanism = (typeof MECHANISMS)[number]

export const Config = Schema.Struct({
  ...brokerFields("kafka://host:9092"),
  topic: Schema.String.annotateKey({ description: "The topic, which must exist." }),
  sasl_mechanism: Schema.optionalKey(Schema.Literals(MECHANISMS)).annotateKey({
    description: "How to log in. The default is PLAIN.",
  }),
})
export type Config = typeof Config.Type
