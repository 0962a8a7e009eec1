-- The cluster bus of Redis 7 for Wireshark, which has no dissector of its own for it.
--
--   wireshark -X lua_script:scripts/cluster-bus.lua run.pcapng
--   tshark    -X lua_script:scripts/cluster-bus.lua -r run.pcapng -Y 'redisbus.type == 5'
--
-- It knows a message by its first four bytes, so the port does not matter. The layout is in docs/rules/03-wire-format.md,
-- the short header of Valkey in docs/rules/20-later-versions.md (DV-25).

local bus = Proto("redisbus", "Redis Cluster bus")

local HEADER, ID, IP, GOSSIP, SLOT_BYTES = 2256, 40, 46, 104, 2048
-- A short header is marked by this bit of the type, and ends behind the type.
local SHORT, SHORT_HEADER, TYPE_END = 0x8000, 16, 14
local TYPES = {
  [0] = "PING", "PONG", "MEET", "FAIL", "PUBLISH", "FAILOVER_AUTH_REQUEST", "FAILOVER_AUTH_ACK", "UPDATE", "MFSTART",
  "MODULE", "PUBLISHSHARD", "FAILOVER_AUTH_NACK",
}
local STATES = { [0] = "ok", "fail" }

local f = {
  length = ProtoField.uint32("redisbus.length", "Length"),
  version = ProtoField.uint16("redisbus.version", "Version"),
  port = ProtoField.uint16("redisbus.port", "Client port"),
  type = ProtoField.uint16("redisbus.type", "Type", base.DEC, TYPES, SHORT - 1),
  short = ProtoField.bool("redisbus.short", "Short header", 16, nil, SHORT),
  count = ProtoField.uint16("redisbus.count", "Gossip entries"),
  current_epoch = ProtoField.uint64("redisbus.current_epoch", "Current epoch"),
  config_epoch = ProtoField.uint64("redisbus.config_epoch", "Config epoch"),
  offset = ProtoField.int64("redisbus.offset", "Replication offset"),
  sender = ProtoField.string("redisbus.sender", "Sender"),
  slots = ProtoField.string("redisbus.slots", "Slots"),
  master = ProtoField.string("redisbus.master", "Master of the sender"),
  ip = ProtoField.string("redisbus.ip", "Announced address"),
  cport = ProtoField.uint16("redisbus.cport", "Bus port"),
  flags = ProtoField.string("redisbus.flags", "Flags"),
  state = ProtoField.uint8("redisbus.state", "Cluster state", base.DEC, STATES),
  paused = ProtoField.bool("redisbus.paused", "Master paused for a manual failover", 8, nil, 1),
  force_ack = ProtoField.bool("redisbus.force_ack", "Vote although the master is not FAIL", 8, nil, 2),
  node = ProtoField.string("redisbus.node", "Node"),
  ping_sent = ProtoField.uint32("redisbus.gossip.ping_sent", "Unanswered PING since (Unix s)"),
  pong_received = ProtoField.uint32("redisbus.gossip.pong_received", "Last PONG (Unix s)"),
  channel = ProtoField.string("redisbus.channel", "Channel"),
  message = ProtoField.string("redisbus.message", "Message"),
}
bus.fields = f

local FLAGS = {
  "master", "replica", "PFAIL", "FAIL", "myself", "handshake", "noaddr", "meet", "migrate-to", "nofailover",
  "knows extensions", "knows short PUBLISH", "knows short MODULE", "its master is FAIL",
}

local function flags_of(range)
  local bits, words = range:uint(), {}
  for index, word in ipairs(FLAGS) do
    if math.floor(bits / 2 ^ (index - 1)) % 2 == 1 then words[#words + 1] = word end
  end
  return table.concat(words, ",")
end

-- `0-5460 5462`; the lowest bit of a byte is its first slot.
local function slots_in(bytes)
  local runs, first = {}, nil
  for slot = 0, SLOT_BYTES * 8 do
    local byte = slot < SLOT_BYTES * 8 and bytes:byte(math.floor(slot / 8) + 1) or 0
    local is_set = math.floor(byte / 2 ^ (slot % 8)) % 2 == 1
    if is_set and not first then first = slot end
    if first and not is_set then
      runs[#runs + 1] = first == slot - 1 and tostring(first) or (first .. "-" .. (slot - 1))
      first = nil
    end
  end
  return #runs > 0 and table.concat(runs, " ") or "none"
end

-- Each message has the slots of its sender, and they seldom change.
local known_slots = {}

local function add_slots(tree, range)
  local bytes = range:raw()
  known_slots[bytes] = known_slots[bytes] or slots_in(bytes)
  tree:add(f.slots, range, known_slots[bytes])
end

local function add_gossip(tree, data)
  local node = data(0, ID):string()
  local flags = flags_of(data(98, 2))
  local entry = tree:add(data, "Gossip: " .. node:sub(1, 8) .. " " .. flags)
  entry:add(f.node, data(0, ID))
  entry:add(f.ping_sent, data(40, 4))
  entry:add(f.pong_received, data(44, 4))
  entry:add(f.ip, data(48, IP), data(48, IP):stringz())
  entry:add(f.port, data(94, 2))
  entry:add(f.cport, data(96, 2))
  entry:add(f.flags, data(98, 2), flags)
end

local function add_body(tree, data, kind, count)
  if kind <= 2 then
    for index = 0, math.min(count, math.floor(data:len() / GOSSIP)) - 1 do
      add_gossip(tree, data(index * GOSSIP, GOSSIP))
    end
  elseif kind == 3 then
    tree:add(f.node, data(0, ID))
  elseif kind == 7 then
    tree:add(f.config_epoch, data(0, 8))
    tree:add(f.node, data(8, ID))
    add_slots(tree, data(8 + ID, SLOT_BYTES))
  elseif kind == 4 or kind == 10 then
    local channel = data(0, 4):uint()
    tree:add(f.channel, data(8, channel))
    tree:add(f.message, data(8 + channel, data(4, 4):uint()))
  end
end

local function is_short(tvb, offset)
  return tvb(offset + 12, 2):uint() >= SHORT
end

-- It says nothing of its sender, who is known by the connection.
local function dissect_short(tvb, pinfo, root)
  local kind = tvb(12, 2):uint() - SHORT
  local name = TYPES[kind] or ("type " .. kind)
  pinfo.cols.info = name .. ", short header"
  local tree = root:add(bus, tvb(), "Redis Cluster bus: " .. name)
  tree:add(f.length, tvb(4, 4))
  tree:add(f.version, tvb(8, 2))
  tree:add(f.type, tvb(12, 2))
  tree:add(f.short, tvb(12, 2))
  if tvb:len() > SHORT_HEADER then add_body(tree, tvb(SHORT_HEADER), kind, 0) end
  return tvb:len()
end

local function dissect(tvb, pinfo, root)
  pinfo.cols.protocol = "RedisBus"
  if is_short(tvb, 0) then return dissect_short(tvb, pinfo, root) end
  local kind, count = tvb(12, 2):uint(), tvb(14, 2):uint()
  local name = TYPES[kind] or ("type " .. kind)
  local epochs = "epoch " .. tostring(tvb(16, 8):uint64()) .. ", config " .. tostring(tvb(24, 8):uint64())
  pinfo.cols.info = name .. " from " .. tvb(40, 8):string() .. ", " .. epochs
  local tree = root:add(bus, tvb(), "Redis Cluster bus: " .. name)
  tree:add(f.length, tvb(4, 4))
  tree:add(f.version, tvb(8, 2))
  tree:add(f.port, tvb(10, 2))
  tree:add(f.type, tvb(12, 2))
  tree:add(f.count, tvb(14, 2))
  tree:add(f.current_epoch, tvb(16, 8))
  tree:add(f.config_epoch, tvb(24, 8))
  tree:add(f.offset, tvb(32, 8))
  tree:add(f.sender, tvb(40, ID))
  add_slots(tree, tvb(80, SLOT_BYTES))
  if tvb(2128, 1):uint() ~= 0 then tree:add(f.master, tvb(2128, ID)) end
  tree:add(f.ip, tvb(2168, IP), tvb(2168, IP):stringz())
  tree:add(f.cport, tvb(2248, 2))
  tree:add(f.flags, tvb(2250, 2), flags_of(tvb(2250, 2)))
  tree:add(f.state, tvb(2252, 1))
  tree:add(f.paused, tvb(2253, 1))
  tree:add(f.force_ack, tvb(2253, 1))
  if tvb:len() > HEADER then add_body(tree, tvb(HEADER), kind, count) end
  return tvb:len()
end

local function length_of(tvb, _, offset)
  return math.max(tvb(offset + 4, 4):uint(), is_short(tvb, offset) and SHORT_HEADER or HEADER)
end

function bus.dissector(tvb, pinfo, tree)
  dissect_tcp_pdus(tvb, tree, TYPE_END, length_of, dissect)
  return tvb:len()
end

bus:register_heuristic("tcp", function(tvb, pinfo, tree)
  if tvb:len() < 8 or tvb(0, 4):string() ~= "RCmb" then return false end
  pinfo.conversation = bus
  bus.dissector(tvb, pinfo, tree)
  return true
end)
