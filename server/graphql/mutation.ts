import {
  InputFieldBuilder,
  type InputFieldMap,
  type InputShapeFromFields,
  type OutputShape,
  type OutputType,
} from "@pothos/core"
import { Effect, Result } from "effect"
import type { GraphQLError } from "graphql"
import { AuditLog } from "../../core/services/audit-log.ts"
import { hasScope, type Scope } from "../access/caller.ts"
import { builder } from "./builder.ts"
import type { EngineError } from "./errors.ts"
import { run } from "./run.ts"
import { forbidden } from "./scopes.ts"
import type { Services, WithServices } from "./services.ts"

type Types = typeof builder.$inferSchemaTypes

/** Defines the arguments of mutations. */
export const arg = new InputFieldBuilder(builder, "Arg").argBuilder()

interface Mutation<Type extends OutputType<Types>, Args extends InputFieldMap> {
  /** The lowest scope that may call it. Whatever resolves a secret or chooses an address needs `admin`. */
  readonly scope: Scope
  readonly type: Type
  readonly description: string
  readonly args: Args
  /** Returns the change as an effect. Before that, it may throw `invalid`. */
  readonly resolve: (
    args: InputShapeFromFields<Args>,
    context: WithServices,
  ) => Effect.Effect<NoInfer<OutputShape<Types, Type>>, EngineError | GraphQLError, Services>
}

/** Adds a mutation to the schema. Every mutation is defined here, so this is the place for what all of them do. */
export const mutation = <Type extends OutputType<Types>, Args extends InputFieldMap>(
  name: string,
  { scope, resolve, ...field }: Mutation<Type, Args>,
): void =>
  builder.mutationField(name, (t) =>
    t.field<OutputType<Types>, unknown, unknown, false, Args>({
      ...field,
      extensions: { scope },
      resolve: async (_, args, context) => {
        const { caller } = context
        const call = { actor: caller.name, operation: name, args }
        // The result must show the resources as they are after the change.
        context.views.forget()
        const work = hasScope(caller, scope)
          ? Result.try(() => resolve(args, context))
          : Result.fail(forbidden(caller, name, scope))
        if (Result.isSuccess(work))
          return run(
            context,
            AuditLog.use((log) => log.record(call, work.success)),
          )
        await run(
          context,
          AuditLog.use((log) => log.recordRefusal(call, work.failure)),
        )
        throw work.failure
      },
    }),
  )
