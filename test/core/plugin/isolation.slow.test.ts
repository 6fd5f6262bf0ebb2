// The suite `slow` runs these tests at their larger size.
import "./isolation.extended.test.ts"
