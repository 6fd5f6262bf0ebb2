// The suite `slow` runs these tests at their larger size.
import "./watches.extended.test.ts"
