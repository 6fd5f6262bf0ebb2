import { Schema } from "effect"
import { headersSchema } from "../../../core/plugin/index.ts"

export const Config = Schema.Struct({
  urls: Schema.Array(Schema.String)
    .check(Schema.isBetweenLength(1, 10))
    .annotateKey({ description: "The URL of each member of the cluster." }),
  headers: Schema.optionalKey(Schema.NullOr(headersSchema(["content-type"]))).annotateKey({
    description: "Further request headers, such as Authorization.",
  }),
})
export type Config = typeof Config.Type
