-- Replacements for standard Lua functions, and the table of globals.
--
-- A script cannot change the globals, and gets the same errors as on a real server. Nothing depends on a table's
-- address or on free memory, so each run is the same everywhere.

local native = ...
local globals = {}

-- Maps each read-only proxy to its real table. The keys are weak, because each function call adds two entries.
local behind = setmetatable({}, { __mode = "k" })

local function protect(content)
    local front = setmetatable({}, { __index = content, __newindex = native.refuse_change, __metatable = {} })
    behind[front] = content
    return front
end

local by_address = { table = true, ["function"] = true, thread = true, userdata = true }
local UNORDERED = "the order of keys that are tables or functions is another in each run of a real server; "
    .. "rcsim repeats its runs, so it has none"

local function check_table(name, ...)
    local value = ...
    if type(value) ~= "table" then
        local kind = select("#", ...) == 0 and "no value" or type(value)
        error("bad argument #1 to '" .. name .. "' (table expected, got " .. kind .. ")", 3)
    end
end

for _, name in ipairs({
    "_VERSION", "assert", "coroutine", "error", "ipairs", "math", "rawequal", "select", "string", "table",
    "tonumber", "type", "unpack",
}) do
    globals[name] = _G[name]
end

function globals.next(...)
    check_table("next", ...)
    local content, key = ...
    local following, value = next(behind[content] or content, key)
    if by_address[type(following)] then error(UNORDERED, 2) end
    return following, value
end

function globals.pairs(...)
    check_table("pairs", ...)
    local content = ...
    -- Never return the real table of a read-only proxy: the script could change it.
    if behind[content] then return globals.next, content, nil end
    for key in next, content do
        if by_address[type(key)] then error(UNORDERED, 2) end
    end
    return next, content, nil
end

function globals.rawget(...)
    check_table("rawget", ...)
    local content, key = ...
    return rawget(behind[content] or content, key)
end

function globals.rawset(...)
    check_table("rawset", ...)
    local content, key, value = ...
    if behind[content] then error("Attempt to modify a readonly table", 0) end
    return rawset(content, key, value)
end

function globals.setmetatable(...)
    check_table("setmetatable", ...)
    local content, meta = ...
    if behind[content] then error("Attempt to modify a readonly table", 0) end
    return setmetatable(content, meta)
end

-- The standard `table.insert` ignores metatables. Its errors are raised here, so that they name the script's line.
local insert = table.insert
function table.insert(...)
    local content, place = ...
    local count = select("#", ...)
    if type(content) ~= "table" then check_table("insert", ...) end
    if count ~= 2 and count ~= 3 then error("wrong number of arguments to 'insert'", 2) end
    if count == 3 then
        if not tonumber(place) then
            error("bad argument #2 to 'insert' (number expected, got " .. type(place) .. ")", 2)
        end
        native.count_insertion(content, place)
    end
    if behind[content] then error("Attempt to modify a readonly table", 0) end
    insert(...)
end

globals.getmetatable = getmetatable

-- Lua's own memory use is not simulated.
function globals.collectgarbage() return 0 end

function globals.gcinfo() return 0 end

-- The values that `tostring` has numbered in this call.
local seen, number_seen

function globals.tostring(...)
    local value = ...
    local meta = getmetatable(value)
    if not by_address[type(value)] or type(meta) == "table" and meta.__tostring then return tostring(...) end
    if not seen[value] then
        number_seen = number_seen + 1
        seen[value] = number_seen
    end
    return string.format("%s: 0x%08x", type(value), seen[value])
end

-- Refuse bytecode: it could escape the sandbox.
function globals.loadstring(text, name)
    if type(text) == "string" and text:byte(1) == 27 then
        return nil, '[string "\27LuaQ"]:1: unexpected symbol near \'char(27)\''
    end
    return loadstring(text, name)
end

function globals.load(reader, name)
    local is_first = true
    local function checked()
        local piece = reader()
        local is_compiled = is_first and type(piece) == "string" and piece:byte(1) == 27
        is_first = false
        if is_compiled then return nil end
        return piece
    end
    local code, failure = load(checked, name or "=(load)")
    if code then return code end
    -- `load` catches the errors of its reader, also the one that ends the script.
    return nil, native.value_of(failure)
end

-- For a failed command, `pcall` returns the error string; `xpcall` and coroutines return the error table.
local function settle(done, ...)
    if done then return true, ... end
    local failure = native.value_of(...)
    if type(failure) == "table" and type(rawget(failure, "err")) == "string" then failure = failure.err end
    return false, failure
end

local function settle_table(done, ...)
    if done then return true, ... end
    return false, native.value_of(...)
end

function globals.pcall(...) return settle(pcall(...)) end

function globals.xpcall(run, handler)
    return settle_table(xpcall(run, function(failure) return handler(native.value_of(failure)) end))
end

local resume = coroutine.resume
function coroutine.resume(...) return settle_table(resume(...)) end

for name, library in pairs(native.math) do math[name] = library end
for name, library in pairs(native.libraries) do globals[name] = protect(library) end
if native.knows_server then globals.server = globals.redis end
for _, name in ipairs({ "coroutine", "math", "string", "table" }) do globals[name] = protect(_G[name]) end
local of_strings = getmetatable("")
of_strings.__index = globals.string
of_strings.__metatable = protect({ __index = globals.string })

setmetatable(globals, { __index = native.refuse_unknown })
globals._G = protect(globals)

-- Returns whether the code ran to its end, and its result or error.
local function run(code, ...)
    seen, number_seen = {}, 0
    local arguments = { ... }
    local call = #arguments == 0 and code or function() return code(unpack(arguments)) end
    local done, value = xpcall(call, native.describe)
    return done, value
end

-- Creates the globals of a function library. While the library loads, the only global is a reduced `redis` table;
-- afterwards it sees the same globals as a script.
local function of_library(loading)
    local unknown = { __index = native.refuse_unknown }
    local redis = protect(setmetatable(loading, unknown))
    local access = {
        __index = protect(setmetatable({ redis = redis, server = native.knows_server and redis or nil }, unknown)),
        __newindex = native.refuse_change,
        __metatable = {},
    }
    local function loaded() access.__index = globals._G end
    return setmetatable({}, access), loaded
end

return globals._G, globals, run, of_library
