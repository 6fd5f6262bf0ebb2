import {
  InputFieldBuilder,
  type InputFieldMap,
  type InputShapeFromFields,
  type OutputShape,
  type OutputType,
} from "@pothos/core"
import { Effect } from "effect"
import { GraphQLError } from "graphql"
import { AuditLog } from "../../core/services/for-server.ts"
import { type Caller, hasScope, type Scope } from "../access/caller.ts"
import { type Authenticated, builder, type GraphqlContext } from "./builder.ts"
import { type EngineError, isExpected } from "./errors.ts"
import { guardPluginArguments } from "./plugin-arguments.ts"
import { run } from "./run.ts"
import { forbidden } from "./scopes.ts"
import type { Services } from "./services.ts"

export type Types = typeof builder.$inferSchemaTypes

/** Defines the arguments of mutations. */
export const arg = new InputFieldBuilder(builder, "Arg").argBuilder()

interface Mutation<Type extends OutputType<Types>, Args extends InputFieldMap> {
  /** The lowest scope that may call it. Whatever resolves a secret or chooses an address needs `admin`. */
  readonly scope: Scope
  readonly type: Type
  readonly description: string
  readonly args: Args
  /** The lists that it adds values to. Some need `admin`. */
  readonly addsTo?: (args: InputShapeFromFields<Args>) => ReadonlyArray<string>
  /** Returns the change as an effect. Before that, it may throw `invalid`. */
  readonly resolve: (
    args: InputShapeFromFields<Args>,
    context: GraphqlContext,
  ) => Effect.Effect<NoInfer<OutputShape<Types, Type>>, EngineError | GraphQLError, Services>
}

/** Checks the token as it is now, because an earlier mutation of the request, such as a recheck, may have taken hours. */
const authorise = ({ confirm }: Authenticated, name: string, scope: Scope): Effect.Effect<Caller, GraphQLError> =>
  confirm.pipe(
    Effect.mapError(({ message, code }) => new GraphQLError(message, { extensions: { code } })),
    Effect.tap((caller) => (hasScope(caller, scope) ? Effect.void : Effect.fail(forbidden(caller, name, scope)))),
  )

/** Adds a mutation to the schema. Every mutation is defined here, so this is the place for what all of them do. */
export const mutation = <Type extends OutputType<Types>, Args extends InputFieldMap>(
  name: string,
  { scope, addsTo, resolve, ...field }: Mutation<Type, Args>,
): void =>
  builder.mutationField(name, (t) =>
    t.field<OutputType<Types>, unknown, unknown, false, Args>({
      ...field,
      extensions: { scope },
      resolve: (_, args, context) =>
        run(
          context,
          Effect.gen(function* () {
            const log = yield* AuditLog
            const call = { actor: context.caller.name, operation: name, args }
            const work = yield* authorise(context, name, scope).pipe(
              Effect.tap((caller) => (addsTo ? guardPluginArguments(caller, { lists: addsTo(args) }) : Effect.void)),
              Effect.andThen(Effect.try({ try: () => resolve(args, context), catch: (error) => error })),
              Effect.tapError((error) => log.recordRefusal(call, error)),
              Effect.catch((error) => (isExpected(error) ? Effect.fail(error) : Effect.die(error))),
            )
            // The result must show the resources as they are after the change.
            context.views.forget()
            return yield* log.record(call, work)
          }),
        ),
    }),
  )
