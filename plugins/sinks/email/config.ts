import { Schema } from "effect"

const Text = Schema.optionalKey(Schema.NullOr(Schema.String))

const OAuth2 = Schema.Struct({
  token_url: Schema.String.annotateKey({ description: "The provider's token endpoint." }),
  client_id: Schema.String.annotateKey({ description: "The ID of the registered app." }),
  client_secret: Schema.String.annotateKey({ description: "The app's secret." }),
  refresh_token: Text.annotateKey({
    description: "A user's grant, as for Google. Without it, the app logs in as itself.",
  }),
  scope: Text.annotateKey({
    description: "The scope to request. Without refresh_token, it defaults to the Microsoft 365 scope.",
  }),
})
export type OAuth2 = typeof OAuth2.Type

export const Config = Schema.Struct({
  url: Schema.String.annotateKey({ description: "The mail server, such as smtps://user:password@host." }),
  from: Schema.String.annotateKey({ description: "The sender's address." }),
  to: Schema.Union([Schema.String, Schema.Array(Schema.String).check(Schema.isMinLength(1))]).annotateKey({
    description: "The recipient's address, or several.",
  }),
  oauth2: Schema.optionalKey(Schema.NullOr(OAuth2)).annotateKey({
    title: "OAuth 2",
    description: "Instead of a password, for Microsoft 365 or Google.",
  }),
})
export type Config = typeof Config.Type
