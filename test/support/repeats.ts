/** How often a sole node must fail a request before its caller sees the failure, because the client repeats it. */
export const ATTEMPTS_OF_CLIENT = 4
